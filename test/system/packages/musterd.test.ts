/** `musterd` as it is published: packed, fetched by npm, and used in an empty folder as on somebody's machine. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { installed, packed, plainEnv, sizesOf } from '../../support/packed.ts';
import { freePorts } from '../../support/ports.ts';
import { stressTest, stressTimeLimit } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { publishHere } from './registry.ts';

const execute = promisify(execFile);
const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const MB = 1_000_000;
const FETCHED_MAX = 32 * MB;
const FIRST_ANSWER_MAX_MS = 5_000;
const BANNER =
  /^The console: +(\S+)\/ui\/\nThe proxy: .*\nFrom a shell: +(.*)\nFrom Node: +(.*)\nTo stop: +(.*)$/m;

let tarball = '';
/** A project that has the package. */
let project = '';
const children: Child[] = [];

before(async () => {
  tarball = await packed(NAMES.musterd);
  project = await installed(tarball);
});
after(() => Promise.all(children.map((child) => child.stop('SIGKILL'))));

/** A command line in a terminal of its own. */
function terminal(line: string, cwd: string): Child {
  const child = new Child('sh', ['-c', `exec ${line}`], { cwd, env: plainEnv() });
  children.push(child);
  return child;
}

/** In the project, without npx: that takes longer than the command. */
const musterd = (args: string, cwd = project) =>
  terminal(`${join(project, 'node_modules/.bin/musterd')} ${args}`, cwd);

/** What the lines of the banner say. */
async function banner(child: Child) {
  await child.ready(async () => assert.match(child.output, BANNER), 60_000);
  const [, url = '', curl = '', sdk = '', stop = ''] = BANNER.exec(child.output) ?? [];
  return { url, curl, sdk, stop };
}

async function outputOf(child: Child): Promise<{ how: string; output: string }> {
  const how = await child.exited;
  return { how, output: child.output };
}

async function get(url: string): Promise<string> {
  const response = await fetch(url);
  assert.equal(response.status, 200, url);
  return response.text();
}

describe('musterd from npm', () => {
  it('is little to fetch', () => {
    const sizes = [...sizesOf(project)].sort(([, a], [, b]) => b - a);
    const total = sizes.reduce((sum, [, bytes]) => sum + bytes, 0);
    for (const [name, bytes] of sizes) console.log(`${(bytes / MB).toFixed(1).padStart(6)} MB  ${name}`);
    console.log(
      `${(total / MB).toFixed(1)} MB in all; the package itself ${(statSync(tarball).size / MB).toFixed(1)} MB packed`,
    );
    assert.ok(total < FETCHED_MAX, `${total} bytes`);
  });

  it('is installed without scripts, of which npm and pnpm would warn', () => {
    const lock = JSON.parse(readFileSync(join(project, 'package-lock.json'), 'utf8')) as {
      packages: Record<string, { hasInstallScript?: boolean }>;
    };
    const withScript = Object.entries(lock.packages).filter(([, { hasInstallScript }]) => hasInstallScript);
    assert.deepEqual(withScript, []);
  });

  it('serves its first answer within 5 s of npx in an empty folder', async () => {
    const registry = await publishHere(tarball);
    const variables = Object.entries(registry.env).map(([name, value]) => `${name}='${value}'`);
    const npx = `env ${variables.join(' ')} npx -y ${NAMES.musterd}`;
    try {
      // From now on it is in npm's cache.
      const { output } = await outputOf(terminal(`${npx} --version`, temporaryDirectory('empty')));
      assert.match(output, /^Node Version: v\d+\.\d+\.\d+$/m);
      const unit = await outputOf(terminal(`${npx} init systemd`, temporaryDirectory('empty')));
      assert.match(unit.output, /^ {2}sudo npm install --prefix \/opt\/muster musterd@\d\S+$/m);
      assert.doesNotMatch(unit.output, /not from npm/);
      const from = performance.now();
      const child = terminal(`${npx} --ephemeral`, temporaryDirectory('empty'));
      const { curl } = await banner(child);
      await execute('sh', ['-c', curl]);
      const ms = performance.now() - from;
      await child.stop();
      stressTimeLimit(ms, FIRST_ANSWER_MAX_MS);
      console.log(`The first curl was answered after ${ms.toFixed(0)} ms`);
    } finally {
      registry.close();
    }
  });

  it("has the registry's page, keys and passwords", async () => {
    const child = musterd('--ephemeral');
    const { url, curl, sdk } = await banner(child);
    assert.ok(sdk.includes(`from '${NAMES.sdk}'`), sdk);
    await execute('sh', ['-c', curl]);
    assert.equal(await get(`${url}/v1/kv/hello`), 'world');
    const page = await get(`${url}/ui/`);
    const script = /src="\.\/(assets\/[^"]+)"/.exec(page)?.[1];
    await get(`${url}/ui/${script}`);
    await get(`${url}/openapi.json`);
    assert.match(await get(`${url}/docs`), /swagger-ui-bundle\.js/);
    await get(`${url}/docs/swagger-ui-bundle.js`);
    assert.match(await get(`${url}/docs/licenses.txt`), /swagger-ui.*Apache License/s);
    assert.match(await get(`${url}/ui/licenses.txt`), /preact.*MIT/s);
    const ctl = (args: string) => outputOf(musterd(`ctl ${args}`));
    assert.deepEqual(await ctl('get hello'), { how: 'exit code 0', output: 'hello\nworld\n' });
    assert.deepEqual(await ctl('user add ann:secret'), {
      how: 'exit code 0',
      output: 'User ann created\n',
    });
    assert.equal(await child.stop('SIGINT'), 'exit code 0');
  });

  stressTest('keeps its data, and is found by whoever starts it twice', async () => {
    const cwd = temporaryDirectory('project');
    const first = musterd('', cwd);
    const { url, curl, stop } = await banner(first);
    assert.equal(stop, 'Ctrl-C. The data stays in .muster/.');
    await execute('sh', ['-c', curl]);
    const second = await outputOf(musterd('', cwd));
    assert.equal(second.how, 'exit code 0');
    assert.match(second.output, new RegExp(`^Muster runs for this project already.*: ${url}/ui/$`, 'm'));
    assert.equal(await first.stop('SIGINT'), 'exit code 0');

    const again = musterd('', cwd);
    assert.equal(await get(`${(await banner(again)).url}/v1/kv/hello`), 'world');
    assert.equal(await again.stop('SIGTERM'), 'exit code 0');
    assert.equal(readFileSync(join(cwd, '.muster/.gitignore'), 'utf8'), '*\n');
  });

  stressTest('takes another port where somebody has the usual one, and says so', async () => {
    const server = createServer();
    // Whoever has it already does as well.
    await new Promise<void>((resolve) =>
      server.once('error', () => resolve()).listen(2379, '127.0.0.1', resolve),
    );
    const child = musterd('--ephemeral', temporaryDirectory('project'));
    const { url, sdk } = await banner(child);
    const port = new URL(url).port;
    assert.notEqual(port, '2379');
    assert.match(
      child.output,
      new RegExp(`^Port 2379 is in use by (another program|Muster, .*); this project has ${port}\\.$`, 'm'),
    );
    assert.match(child.output, new RegExp(`export MUSTER_ENDPOINTS=${url}$`, 'm'));
    assert.ok(sdk.includes('connect()'), sdk);
    await get(`${url}/v1/services`);
    await child.stop();
    server.close();
  });

  stressTest('says what is so where flags name the port and the folder', async () => {
    const [port] = await freePorts(1);
    const chosen = `http://127.0.0.1:${port}`;
    const directory = temporaryDirectory('chosen');
    const flags = `--listen-client-urls=${chosen} --advertise-client-urls=${chosen} --data-dir=${directory}`;
    const child = musterd(flags, temporaryDirectory('project'));
    const { url, stop } = await banner(child);
    assert.equal(url, chosen);
    assert.equal(stop, `Ctrl-C. The data stays in ${directory}/.`);
    assert.doesNotMatch(child.output, /in use by/);
    await child.stop();
  });

  stressTest('leaves nothing behind when it is ephemeral, not even when it is killed', async () => {
    // Other tests start ephemeral registries meanwhile.
    const temporary = temporaryDirectory('own');
    const left = () => readdirSync(temporary).filter((name) => name.startsWith('musterd-'));
    for (const signal of ['SIGINT', 'SIGKILL'] as const) {
      const cwd = temporaryDirectory('project');
      const child = terminal(`env TMPDIR=${temporary} ${project}/node_modules/.bin/musterd --ephemeral`, cwd);
      const { url } = await banner(child);
      assert.equal(left().length, 1);
      child.process.kill(signal);
      await child.exited;
      await until(async () => {
        assert.deepEqual(left(), []);
        await assert.rejects(get(`${url}/v1/services`));
      });
      if (signal === 'SIGINT') assert.deepEqual(readdirSync(cwd), []);
    }
  });

  stressTest('ends with the npx that runs it', async () => {
    const npx = terminal('npx musterd --ephemeral', project);
    const { url } = await banner(npx);
    await npx.stop('SIGTERM');
    await until(() => assert.rejects(get(`${url}/v1/services`)));
  });

  stressTest('serves a cluster whose members can be killed', async () => {
    const cwd = temporaryDirectory('project');
    const child = musterd('--members 3', cwd);
    const { url, curl } = await banner(child);
    const members = [...child.output.matchAll(/kill -9 (\d+) +# (m\d), (\S+)/g)];
    assert.deepEqual(
      members.map(([, , name]) => name),
      ['m1', 'm2', 'm3'],
    );
    const [first, second] = members as [RegExpExecArray, RegExpExecArray];
    assert.equal(first[3], url);
    await execute('sh', ['-c', curl]);
    process.kill(Number(first[1]), 'SIGKILL');
    await until(async () => assert.equal(await get(`${second[3]}/v1/kv/hello`), 'world'));
    assert.match(child.output, /^m1 died \(SIGKILL\) and starts again in 5 s\.$/m);
    await until(async () => assert.equal(await get(`${url}/v1/kv/hello`), 'world'));
    assert.equal(await child.stop('SIGINT'), 'exit code 0');

    const other = await outputOf(musterd('--members 1', cwd));
    assert.equal(other.how, 'exit code 1');
    assert.match(other.output, /has the data of 3 members, not of 1: leave --members out/);
    const again = musterd('', cwd);
    assert.equal(await get(`${(await banner(again)).url}/v1/kv/hello`), 'world');
    assert.equal(await again.stop('SIGINT'), 'exit code 0');
  });

  it('runs a program as an instance of a service: registered, watched, drained, deregistered', async () => {
    const cwd = temporaryDirectory('project');
    writeFileSync(join(cwd, 'server.cjs'), PROGRAM);
    const registry = musterd('', cwd);
    const { url } = await banner(registry);
    const orders = () => outputOf(musterd('url orders', cwd));
    const none = `no instance of orders is registered in the namespace default at ${url}\n`;
    assert.deepEqual(await orders(), { how: 'exit code 1', output: none });

    const program = musterd('run orders -- node server.cjs', cwd);
    await program.ready(
      async () => assert.match(program.output, /^musterd: orders-\w+ is registered at/m),
      30_000,
    );
    const { how, output } = await orders();
    assert.equal(how, 'exit code 0');
    assert.equal(await get(output.trim()), `orders, whose registry is at ${url}`);

    program.process.kill('SIGUSR2');
    await until(async () =>
      assert.deepEqual(await orders(), {
        how: 'exit code 1',
        output:
          'no instance of orders is up and healthy, with a URL and a weight above 0, of 1 that is registered\n',
      }),
    );
    assert.equal(await program.stop('SIGINT'), 'exit code 7');
    assert.match(program.output, /^told to end while draining$/m);
    assert.equal((await orders()).output, none);
    await registry.stop();
    const unreachable = await outputOf(musterd('url orders', cwd));
    assert.equal(unreachable.how, 'exit code 1');
    assert.ok(
      unreachable.output.startsWith(`no answer from the registry at ${url}: is musterd running`),
      unreachable.output,
    );
  });

  it('does and says what its README shows', async () => {
    const readme = readFileSync(join(ROOT, 'apps/musterd/README.md'), 'utf8');
    const cwd = temporaryDirectory('project');
    const registry = musterd('', cwd);
    const { url } = await banner(registry);
    const said = BANNER.exec(registry.output)?.[0].replace(`{ endpoints: '${url}' }`, '') ?? '';
    const usual = said.replace(/^The proxy:.*/m, (line) => line.replace(/:\d+/g, ':7878'));
    assert.ok(readme.includes(`$ npx musterd\n${usual.replaceAll(url, 'http://127.0.0.1:2379')}\n`), said);

    const [, code = ''] = /^```js\n([\s\S]*?)^```/m.exec(readme) ?? [];
    const [, run = ''] = /^npx musterd (run .*)$/m.exec(readme) ?? [];
    const [, find = '', answer = ''] = /^\$ curl \$\(npx musterd (.*)\)\n([\s\S]*?)^```/m.exec(readme) ?? [];
    writeFileSync(join(cwd, 'payments.cjs'), code);
    const program = musterd(run, cwd);
    await program.ready(async () => assert.match(program.output, /is registered at/), 30_000);
    assert.equal(await get((await outputOf(musterd(find, cwd))).output.trim()), answer);
    await program.stop('SIGINT');
    await registry.stop();
  });

  it('gives a program its terminal, and takes its status', async () => {
    const how = async (command: string) => outputOf(musterd(`run orders -- ${command}`));
    assert.equal((await how(`sh -c 'exit 3'`)).how, 'exit code 3');
    assert.equal((await how(`sh -c 'kill -TERM $$'`)).how, 'SIGTERM');
    assert.deepEqual(await how('no-such-program'), {
      how: 'exit code 127',
      output: 'musterd: cannot run no-such-program: there is no such program\n',
    });
    const line = `${join(project, 'node_modules/.bin/musterd')} run orders -- test -t 1`;
    assert.equal((await outputOf(terminal(`script -qec '${line}' /dev/null`, project))).how, 'exit code 0');
  });

  it('writes a unit whose program is in the package', async () => {
    const cwd = temporaryDirectory('project');
    const { how, output } = await outputOf(musterd('init systemd', cwd));
    assert.equal(how, 'exit code 0');
    // It was installed from a file.
    assert.match(output, /^ {2}sudo npm install --prefix \/opt\/muster \.\/musterd-\d\S+\.tgz$/m);
    const unit = readFileSync(join(cwd, 'muster.service'), 'utf8');
    const program = /^ExecStart=\S+ \/opt\/muster\/(\S+) server$/m.exec(unit)?.[1] ?? '';
    assert.ok(existsSync(join(project, program)), program);
  });

  it('says what is wrong with a command line', async () => {
    const cwd = temporaryDirectory('project');
    const said = async (args: string) => {
      const { how, output } = await outputOf(musterd(args, cwd));
      return `${how}: ${output.trimEnd().split('\n').at(-1)}`;
    };
    assert.match(
      await said('--hartbeat-interval=3'),
      /^exit code 2: .* Did you mean --heartbeat-interval\? /,
    );
    assert.match(
      await said('--heartbeat-interval=3000'),
      /^exit code 1: error verifying flags, --election-timeout.* See 'musterd server --help'\.$/,
    );
    assert.match(
      (await outputOf(musterd('sevrer', cwd))).output,
      /^unknown command "sevrer".*\tmusterd server$/ms,
    );
    assert.match(await said('--members 12'), /^exit code 2: --members: expected a number from 1 to 9/);
    assert.match(
      await said('--members 3 --name x'),
      /^exit code 2: --name is set for each member by --members/,
    );
  });
});

/** Says where its registry is, stops listening at SIGUSR2, and tells at SIGINT how it is registered then. */
const PROGRAM = `
const registry = process.env.MUSTER_ENDPOINTS;
const server = require('http').createServer((_, res) => res.end('orders, whose registry is at ' + registry));
server.listen(process.env.PORT);
process.on('SIGUSR2', () => server.close(() => setInterval(() => {}, 1000)));
process.on('SIGINT', async () => {
  const { instances } = await (await fetch(registry + '/v1/services/orders/instances?status=draining')).json();
  console.log('told to end while ' + instances.map(({ status }) => status));
  process.exit(7);
});
`;
