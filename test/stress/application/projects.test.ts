/** Several projects on one machine, each with a registry of its own. */
import assert from 'node:assert/strict';
import { realpathSync } from 'node:fs';
import { createServer } from 'node:net';
import { after, describe, it } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { portsInARow } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { stressTest } from '../../support/stress.ts';

const START_MS = 60_000;

const children: Child[] = [];
after(() => Promise.all(children.map((child) => child.stop())));

const newProject = () => realpathSync(temporaryDirectory('project'));

function musterd(cwd: string, ...args: string[]): Child {
  const child = new Child(process.execPath, [MUSTERD, ...args], { cwd, env: { MUSTER_ENDPOINTS: '' } });
  children.push(child);
  return child;
}

/** Starts the registry of a project; its URL is what its banner says. */
async function serve(cwd: string, ...args: string[]) {
  const registry = musterd(cwd, ...args);
  const page = /^The console: +(\S+)\/ui\/$/m;
  await registry.ready(async () => assert.match(registry.output, page), START_MS);
  return { registry, url: page.exec(registry.output)?.[1] ?? '' };
}

describe('projects on one machine', () => {
  it('neither end nor open a debugger at the signals that etcd ignores', async () => {
    const { registry } = await serve(newProject(), '--port', String(await portsInARow(2)));
    for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGALRM'] as const) registry.process.kill(signal);
    assert.equal(await registry.stop('SIGTERM'), 'exit code 0');
    assert.doesNotMatch(registry.output, /Debugger|inspector/);
  });

  stressTest('keep their ports from one start to the next, while these are free', async () => {
    const port = await portsInARow(2);
    const url = `http://127.0.0.1:${port}`;
    const project = newProject();
    await (await serve(project, '--port', String(port))).registry.stop('SIGINT');

    const again = await serve(project);
    assert.equal(again.url, url);
    assert.match(
      again.registry.output,
      new RegExp(`^This project had port ${port} before, and keeps it`, 'm'),
    );
    await again.registry.stop('SIGINT');

    const other = createServer();
    await new Promise<void>((resolve) => other.listen(port, '127.0.0.1', resolve));
    const elsewhere = await serve(project);
    assert.notEqual(elsewhere.url, url);
    await elsewhere.registry.stop('SIGINT');
    other.close();
  });

  it("write to no other project's registry while their own is off", async (t) => {
    const port = await portsInARow(2);
    const [ours, theirs] = [newProject(), newProject()];
    const first = await serve(ours, '--port', String(port));
    const running = musterd(
      ours,
      'ctl',
      'service',
      'register',
      'old',
      '--address',
      '127.0.0.1',
      '--port',
      '1',
      '--ttl',
      '3s',
    );
    await running.ready(
      async () => assert.ok((await fetch(`${first.url}/v1/services/old/pick`)).ok),
      START_MS,
    );
    t.after(() => running.stop('SIGKILL'));
    // It must not connect in the instant between the other's listening and its claim of the port.
    running.process.kill('SIGSTOP');
    await first.registry.stop('SIGINT');
    const other = await serve(theirs, '--port', String(port));
    running.process.kill('SIGCONT');
    const stranger = `${other.url} is the registry of another project, ${theirs}, and this project's own is off: start it with`;

    await running.ready(async () => assert.ok(running.output.includes(stranger), running.output), START_MS);
    const program = musterd(ours, 'run', 'orders', '--', process.execPath, '-e', PROGRAM);
    for (const args of [
      ['ctl', 'put', 'k', 'v'],
      ['url', 'orders'],
    ]) {
      const child = musterd(ours, ...args);
      assert.equal(await child.exited, 'exit code 1');
      assert.ok(child.output.includes(stranger), child.output);
    }
    assert.equal(await musterd(ours, 'ctl', 'put', 'k', 'v', '--endpoints', other.url).exited, 'exit code 0');
    await program.ready(
      async () => assert.ok(program.output.includes(`yet, after 3 s: ${stranger}`)),
      START_MS,
    );

    const own = await serve(ours);
    await program.ready(
      async () => assert.match(program.output, /^musterd: orders-\w+ is registered/m),
      START_MS,
    );
    await program.ready(async () => assert.match(program.output, /^the program is, too$/m), START_MS);
    const servicesAt = async (url: string) => {
      const { services } = (await (await fetch(`${url}/v1/services`)).json()) as {
        services: { name: string }[];
      };
      return services.map(({ name }) => name);
    };
    assert.deepEqual(
      (await servicesAt(own.url)).filter((name) => name !== 'old'),
      ['orders', 'payments'],
    );
    assert.deepEqual(await servicesAt(other.url), []);
    await program.stop();
  });
});

/** Registers itself as well, as soon as it can. */
const PROGRAM = `
require('node:http').createServer((_, answer) => answer.end()).listen(process.env.PORT);
import('${new URL('../../../packages/sdk/src/node/index.ts', import.meta.url)}').then(async ({ connect }) => {
  await connect().services.register({ name: 'payments', url: 'http://localhost:1' });
  console.log('the program is, too');
});
`;
