/** How programs that use the SDK end: beside other libraries, as workers, and in the middle of a call. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import { serveV1, type TestServer } from '../../../packages/gateway/test/v1-harness.ts';
import { type Client, connect } from '../../../packages/sdk/src/node/index.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { sampleCases } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

const load = (name: string) => `(await import(${JSON.stringify(import.meta.resolve(name))}))`;
const EXIT_3 = `${load('signal-exit-3')}.default(() => console.log('three'));`;
const EXIT_4 = `${load('signal-exit')}.onExit(() => console.log('four'));`;
const SERVES = `await muster.services.register({ name, server: createServer().listen(0) }); await muster.services.discover('other');`;
const FAILS = '.catch((error) => { console.log(error); process.exit(1); })';

const directory = temporaryDirectory('shutdown');
let registry: TestServer;
let muster: Client;
let programs = 0;
before(async () => {
  registry = await serveV1({ deps: { queryPeers: async () => [] } });
  muster = connect({ endpoints: `127.0.0.1:${registry.port}` });
});
after(async () => {
  await muster.close();
  await registry.stop();
});

/** Runs `code` until it calls `ready`. It has a `name` of its own, the client `muster`, and one whose registry is `away`. */
async function start(t: TestContext, code: string, under: readonly string[] = []) {
  const name = `program-${programs++}-`;
  const file = join(directory, `${name}.mjs`);
  writeFileSync(
    file,
    `import { createServer } from 'node:http';
    import { setTimeout as sleep } from 'node:timers/promises';
    const { connect } = ${load('@muster/sdk')};
    const logger = { info() {}, warn() {} };
    const [muster, away] = [${registry.port}, 1].map((port) => connect({ endpoints: '127.0.0.1:' + port, logger }));
    const name = '${name}';
    const ready = () => setImmediate(() => console.log('ready'));
    ${code}`,
  );
  const [command, ...args] = [...under, process.execPath, file];
  const child = new Child(command as string, args, { env: { NODE_COMPILE_CACHE: join(directory, 'cache') } });
  t.after(() => child.stop('SIGKILL'));
  const closed = once(child.process, 'close');
  await child.ready(async () => assert.match(child.output, /ready\n/));
  const keys = async () =>
    (await muster.kv.list({ prefix: '' })).items.filter(({ key }) => key.includes(name));
  /** Returns the further output and how the program ended, and checks that it has left nothing behind. */
  const end = async (signal?: NodeJS.Signals) => {
    if (signal) child.process.kill(signal);
    await closed;
    assert.deepEqual(await keys(), [], child.output);
    return child.output.replace('ready\n', '') + (await child.exited);
  };
  return { keys, end };
}

const PROGRAMS: Record<string, readonly [code: string, end: RegExp, signal?: NodeJS.Signals]> = {
  'a long poll is never answered, and its stop never returns': [
    `const server = createServer(ready).listen(0); let status;
    await muster.services.register({ name, server, shutdown: { stop: () => new Promise(() => console.log(status)) } });
    fetch('http://127.0.0.1:' + server.address().port).then((response) => (status = response.status));`,
    /^503\nSIGTERM$/,
  ],
  'signal-exit 3 was loaded before a registration': [`${EXIT_3} ${SERVES} ready();`, /^three\nSIGTERM$/],
  'signal-exit 4 was loaded after a lock': [
    `await muster.lock(name); ${EXIT_4} ready();`,
    /^four\nSIGINT$/,
    'SIGINT',
  ],
  'both versions are beside a leader and a second copy of the SDK': [
    `${EXIT_3} ${EXIT_4}
    ${load('../../../packages/sdk/src/node/process/shutdown-hooks.ts?copy')}.onShutdown(['SIGTERM'], () => sleep(50).then(() => console.log('copy')));
    await muster.leader(name, ({ signal }) => sleep(1e6, ready(), { signal }));`,
    /^copy\nfour\nthree\nSIGTERM$/,
  ],
  'its own handler beside signal-exit decides when': [
    `${EXIT_4} const registration = await muster.services.register({ name, url: 'http://a/' });
    process.on('SIGTERM', () => { console.log('own'); registration.on('state', ({ state }) => state === 'gone' && setTimeout(process.exit, 50, 7)); });
    ready();`,
    /^own\nfour\nexit code 7$/,
  ],
  'its handler raises the signal again during the drain': [
    `process.once('SIGTERM', () => process.kill(process.pid)); ${SERVES} ready();`,
    /^SIGTERM$/,
  ],
  'its handler raises the signal again under a lock': [
    `process.once('SIGTERM', () => process.kill(process.pid)); await muster.lock(name); ready();`,
    /^SIGTERM$/,
  ],
  'its handler only closes its server, while it follows a service and holds a lock': [
    `const server = createServer().listen(0); await muster.services.register({ name, server }); await muster.services.discover('other'); await muster.lock(name);
    process.on('SIGTERM', () => server.close(async () => console.log((await muster.services.discover('late')).instances.length)));
    ready();`,
    /^0\nexit code 0$/,
  ],
  'its handler only closes its server, while it is not registered and waits for the registry': [
    `const server = createServer().listen(0); await muster.services.discover('other'); away.watch(name);
    process.once('SIGTERM', () => server.close()); ready();`,
    /^exit code 0$/,
  ],
  'register waits for the registry': [
    `ready(); await Promise.all([away.services.register({ name, url: 'http://a/' })${FAILS},
      away.services.register({ name, url: 'http://b/', shutdown: { stop: () => sleep(100) } })]);`,
    /^SIGTERM$/,
  ],
  'register waits, and its own handler does not exit': [
    `process.on('SIGTERM', () => {}); ready(); await away.services.register({ name, url: 'http://a/' });`,
    /^exit code 0$/,
  ],
  'its handler closes the client under waiting calls': [
    `process.on('SIGTERM', () => away.close()); ready();
    away.config(name, { '~standard': { validate: (value) => ({ value }) } });
    away.lock(name); away.leader(name, () => {}); away.kv.get(name);
    away.services.discover('caught').catch(({ code, message }) => console.log(code, message));
    await away.services.discover(name);`,
    /^CLOSED discover: this process was told to stop\nexit code 0$/,
  ],
  'the function of a lock throws at its signal': [
    `await muster.lock(name, ({ signal }) => sleep(1e6, ready(), { signal }))${FAILS};`,
    /^SIGTERM$/,
  ],
  'its handler has an error of its own, which is not hidden': [
    `process.on('SIGTERM', () => away.close().then(() => sleep(1)).then(() => mistake)); ready(); await away.services.discover(name);`,
    /mistake is not defined.*exit code 1$/s,
  ],
};

describe('a program ends and leaves nothing behind if', { concurrency: 4 }, () => {
  for (const [title, [code, expected, signal = 'SIGTERM']] of sampleCases(Object.entries(PROGRAMS), 4)) {
    test(title, async (t) => assert.match(await (await start(t, code)).end(signal), expected));
  }

  for (const [title, code] of Object.entries({
    'it waits for a semaphore': `for (;;) await muster.semaphore(name, { places: 1 })${FAILS};`,
    'it waits for a lock inside another': `await muster.lock(name, () => muster.lock(name))${FAILS};`,
  })) {
    test(title, async (t) => {
      const { keys, end } = await start(t, `ready(); ${code}`);
      await until(async () => (await keys()).length === 2);
      assert.equal(await end('SIGTERM'), 'SIGTERM');
    });
  }

  for (const [title, code] of Object.entries({
    'it is a disconnected worker': `await muster.lock(name); await muster.services.register({ name, url: 'http://a/' });`,
    'it is a worker that still needs its client when it is disconnected': `process.exitCode = 1; process.once('disconnect', async () => {
      await sleep(50); await muster.kv.get(name); await muster.close(); process.exitCode = 0; });`,
  })) {
    test(title, async (t) => {
      const { end } = await start(
        t,
        `import cluster from 'node:cluster';
        if (cluster.isPrimary) cluster.fork().on('message', () => { ready(); cluster.disconnect(); }).on('exit', (code) => (process.exitCode = code));
        else { ${SERVES} ${code} process.send(''); }`,
      );
      assert.equal(await end(), 'exit code 0');
    });
  }

  const namespace = ['--user', '--pid', '--fork'];
  const skip = spawnSync('unshare', [...namespace, 'true']).status !== 0 && 'needs user namespaces';
  test('it is the first process of a container', { skip }, async (t) => {
    const { end } = await start(t, `${SERVES} console.log('ready'); process.kill(process.pid);`, [
      'unshare',
      ...namespace,
    ]);
    assert.equal(await end(), 'exit code 143');
  });
});
