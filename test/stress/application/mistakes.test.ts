/** What `musterd run` and `musterd url` say to somebody who asks for something that cannot be. */
import assert from 'node:assert/strict';
import { realpathSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, it } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';

const START_MS = 60_000;
const SERVER =
  "require('node:http').createServer((_, answer) => answer.end(process.argv.join())).listen(process.argv[1])";

const cwd = temporaryDirectory('mistakes');
const children: Child[] = [];
let cluster: MusterCluster;
let registry: string;

before(async () => {
  cluster = await startMuster(1);
  [registry = ''] = cluster.endpoints;
});
after(async () => {
  await Promise.all(children.map((child) => child.stop()));
  await cluster?.close();
});

function start(args: readonly string[], env: Record<string, string> = {}, directory = cwd): Child {
  const child = new Child(process.execPath, [MUSTERD, ...args], {
    cwd: directory,
    env: { MUSTER_ENDPOINTS: registry, ...env },
  });
  children.push(child);
  return child;
}

async function musterd(...args: string[]) {
  const child = start(args);
  return { how: await child.exited, output: child.output };
}

const register = async (name: string) => {
  const url = `${registry}/v1/services/${name}/instances/one`;
  const body = JSON.stringify({ url: 'http://localhost:1', ttl: '60s' });
  const answer = await fetch(url, { method: 'PUT', body, headers: { 'content-type': 'application/json' } });
  assert.ok(answer.ok, await answer.text());
};

describe('musterd', () => {
  it('says which registry it asked for a service, and which services there are', async () => {
    const none = `no instance of slat is registered in the namespace default at ${registry}`;
    assert.deepEqual(await musterd('url', 'slat'), { how: 'exit code 1', output: `${none}\n` });
    for (const name of ['salt', 'flour']) await register(name);
    assert.equal((await musterd('url', 'slat')).output, `${none}; there are: flour, salt\n`);
  });

  it('prints no URL of an instance whose weight is 0', async () => {
    await register('yeast');
    const body = JSON.stringify({ weight: 0 });
    const headers = { 'content-type': 'application/json' };
    await fetch(`${registry}/v1/services/yeast/instances/one`, { method: 'PATCH', body, headers });
    assert.match((await musterd('url', 'yeast')).output, /no instance of yeast .*weight/);
  });

  it('serves on the port that --port says, or says that it is taken', async () => {
    const [port] = await freePorts(1);
    const first = realpathSync(temporaryDirectory('first'));
    const serving = start(['--ephemeral', '--port', String(port)], {}, first);
    const page = `The console:    http://127.0.0.1:${port}/ui/`;
    await serving.ready(async () => assert.ok(serving.output.includes(page)), START_MS);
    assert.doesNotMatch(serving.output, /in use by/);
    assert.match(
      serving.output,
      new RegExp(`^Ports: +${port} for clients, and ${Number(port) + 1} for peers$`, 'm'),
    );
    const second = start(['--ephemeral', `--port=${port}`], {}, temporaryDirectory('second'));
    assert.equal(await second.exited, 'exit code 1');
    assert.match(
      second.output,
      new RegExp(`^port ${port} or ${Number(port) + 1} is in use by Muster, for the project ${first}: end`),
    );
    await serving.stop();
  });

  it('answers a flag that it does not know with one line', async () => {
    const see = 'See musterd --help, and musterd server --help';
    for (const [flag, meant] of Object.entries({
      prot: 'Did you mean --port? ',
      'hartbeat-interval': 'Did you mean --heartbeat-interval? ',
      xxxxxxxxxxxx: '',
    })) {
      const output = `flag provided but not defined: -${flag}. ${meant}${see}\n`;
      assert.deepEqual(await musterd(`--${flag}`, '3'), { how: 'exit code 2', output });
    }
  });

  it('explains its commands', async () => {
    for (const [line, text] of [
      ['run --help', /^Usage: musterd run NAME .*^Examples:.*^Usual flags:\n +--port N .*^ +--linger N /ms],
      ['help run', /^Usage: musterd run NAME /],
      ['help url', /^Usage: musterd url NAME/],
      ['help proxy', /^Usage: musterd proxy .*^Listening:\n +--listen /ms],
      ['help init', /^Usage: musterd init COMMAND.*^ +cluster .*^ +compose /ms],
      ['help cert issue', /^Usage: musterd cert issue NAME.*--days N .*\(default: 365\)/s],
      ['help ctl put', /^Usage: musterd ctl put /],
      ['help server', /^Usage: musterd server .*--listen-client-urls/s],
      ['help', /^Services:\n +run +Runs a program/m],
      ['--ephemeral --help', /^Usage: musterd \[COMMAND\]/],
    ] as const) {
      const { how, output } = await musterd(...line.split(' '));
      assert.equal(how, 'exit code 0', line);
      assert.match(output, text);
    }
  });

  it('names the command that a wrong word was meant to be', async () => {
    for (const [word, meant] of [
      ['rnu', 'musterd run'],
      ['put', 'musterd ctl put'],
      ['start', 'musterd'],
      ['xxxxxxxx', undefined],
    ] as const) {
      const hint = meant === undefined ? '' : `\n\nDid you mean this?\n\t${meant}\n`;
      const output = `unknown command "${word}" for "musterd"${hint}\nRun 'musterd --help' for usage.\n`;
      assert.deepEqual(await musterd(word), { how: 'exit code 2', output });
    }
    const { output } = await musterd('init', 'kubernets');
    assert.match(
      output,
      /^unknown command "kubernets" for "musterd init"\n\nDid you mean this\?\n\tkubernetes\n/,
    );
  });

  it('refuses what cannot be the name of a service before the program starts', async () => {
    const expected = {
      how: 'exit code 2',
      output: `name: expected a service's name that begins with a letter or a digit and has up to 128 of those and '._-', got "my shop"\n`,
    };
    assert.deepEqual(await musterd('run', 'my shop', '--', 'echo', 'started'), expected);
    assert.deepEqual(await musterd('url', 'my shop'), expected);
  });

  it("does not register somebody else's server for a program whose port is taken", async () => {
    const server = createServer((_, answer) => answer.end());
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as AddressInfo;
    const { how, output } = await musterd('run', 'sugar', '--port', String(port), '--', 'echo', 'started');
    server.close();
    assert.equal(how, 'exit code 1');
    assert.equal(output, `port ${port} is in use by another program: end that one, or choose another port\n`);
  });

  it('finds a program healthy that speaks only HTTP/2', async () => {
    const source = SERVER.replace('node:http', 'node:http2');
    const program = start(['run', 'honey', '--health', '/up', '--', process.execPath, '-e', source, '$PORT']);
    const listed = async () => (await fetch(`${registry}/v1/services/honey/instances`)).text();
    await program.ready(async () => assert.match(await listed(), /"health": ?"passing"/), START_MS);
    await program.stop();
  });

  it('puts the port where the command says $PORT', async () => {
    const program = start([
      'run',
      'sugar',
      '--',
      process.execPath,
      '-e',
      SERVER,
      '$PORT',
      '--at=$PORT/',
      '$PORTS',
    ]);
    await program.ready(async () => assert.match(program.output, /is registered at/), START_MS);
    const [, url = '', port] = /(http:\S+:(\d+))/.exec(program.output) ?? [];
    assert.equal(await (await fetch(url)).text(), `${process.execPath},${port},--at=${port}/,$PORTS`);
    await program.stop();
  });

  it('says how to start a registry where none answers', async () => {
    const program = start(['run', 'sugar', '--', 'sleep', '60'], { MUSTER_ENDPOINTS: 'http://127.0.0.1:1' });
    const expected =
      /^musterd: sugar is not registered yet, after 3 s: no registry answers at http:\/\/127\.0\.0\.1:1\. Start one with: npx --no-install musterd/;
    await program.ready(async () => assert.match(program.output, expected), START_MS);
    await program.stop();
  });

  it('does not register a program that begins to listen after it was told to stop', async () => {
    const late = `process.on('SIGTERM', () => { ${SERVER}; setTimeout(process.exit, 1000) }); setInterval(() => {}, 1000); console.log('started')`;
    const program = start(['run', 'pepper', '--', process.execPath, '-e', late, '$PORT']);
    await program.ready(async () => assert.match(program.output, /^started/), START_MS);
    await program.stop('SIGTERM');
    assert.doesNotMatch(program.output, /registered/);
  });
});
