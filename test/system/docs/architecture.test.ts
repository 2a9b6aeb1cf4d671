/** Checks the architecture and the packages' design pages against the tree, and each of their tables of steps against what V8 sees this process run. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { Session } from 'node:inspector/promises';
import { after, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { InterceptorParts } from '../../../packages/daemon/src/interceptors.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { freePorts } from '../../support/ports.ts';

const ROOT = new URL('../../..', import.meta.url);
const DESIGNS = globSync('{packages,apps}/*/DESIGN.md', { cwd: fileURLToPath(ROOT) });
const PAGE = ['docs/internals/architecture.md', ...DESIGNS]
  .map((path) => readFileSync(new URL(path, ROOT), 'utf8'))
  .join('\n');
const SECTIONS = PAGE.split(/^## /m);

const inspector = new Session();
inspector.connect();
await inspector.post('Profiler.enable');
await inspector.post('Profiler.startPreciseCoverage', { callCount: true });

// V8 counts calls only in code that is loaded after coverage has started.
const { startServer } = await import('../../../apps/server/src/compose/server.ts');
const { openStorage } = await import('../../../apps/server/src/compose/storage.ts');
const { readCommandLine } = await import('../../../apps/server/src/config/command-line.ts');
const { buildConfig } = await import('../../../apps/server/src/config/config.ts');
const { ManualClock } = await import('@muster/base/testing');
const { listInterceptors } = await import('../../../packages/daemon/src/interceptors.ts');
const { createLogger } = await import('../../../packages/daemon/src/logger.ts');
const { ServiceProxy } = await import('../../../packages/proxy/src/index.ts');
const { connect } = await import('@muster/sdk');
const { connectWithCalls } = await import('@muster/sdk/calls');
const { addInstance } = await import('../../support/musterd-proxy.ts');
const { Application } = await import('../../../apps/musterd/src/application/application.ts');
const { readApplication } = await import('../../../apps/musterd/src/definition/file.ts');
const { Output } = await import('../../../apps/musterd/src/application/output.ts');
const { COMMAND, Project } = await import('../../support/application.ts');
const { call } = await import('../proxy/stage.ts');

async function startMember() {
  const url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [
    `--data-dir=${temporaryDirectory('paths')}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
  ];
  const server = await startServer({
    config: { ...buildConfig(readCommandLine(flags, {})), listenPeerUrls: [] },
    logger: createLogger({ level: 'error', format: 'console', outputs: ['stderr'] }),
    openStorage,
    onFatal: assert.ifError,
    onRemoved: () => {},
  });
  await server.serving();
  return { url, stop: () => server.stop() };
}

const { url, stop } = await startMember();
after(stop);

const post = (path: string, body: object) =>
  fetch(url + path, { method: 'POST', body: JSON.stringify(body) });
const put = async () => assert.match(await (await post('/v3/kv/put', { key: 'YQ==' })).text(), /revision/);

async function watch(): Promise<void> {
  const { body } = await post('/v3/watch', { create_request: { key: 'YQ==' } });
  let text = '';
  for await (const chunk of body ?? []) {
    if (text === '') await put();
    text += Buffer.from(chunk);
    if (text.includes('"events"')) return;
  }
  assert.fail(`the watch ended without an event: ${text}`);
}

/** Turns a member's users on, and returns a function that sends a request as root. */
async function logInAsRoot(origin: string) {
  const headers: Record<string, string> = { 'content-type': 'application/json' };
  const send = async (method: string, path: string, body?: object) => {
    const signal = AbortSignal.timeout(30_000);
    const response = await fetch(origin + path, { method, headers, body: JSON.stringify(body), signal });
    if (!response.ok) assert.fail(`${path}: ${await response.text()}`);
    return response;
  };

  const root = { name: 'root', password: 'correct horse' };
  await send('POST', '/v3/auth/user/add', root);
  await send('POST', '/v3/auth/user/grant', { user: 'root', role: 'root' });
  await send('POST', '/v3/auth/enable', {});
  const login = await send('POST', '/v3/auth/authenticate', root);
  headers.authorization = `Bearer ${((await login.json()) as { token: string }).token}`;
  return send;
}

/** Returns a function that reads a stream until it has sent a text. */
function readStream({ body }: Response) {
  const reader = (body ?? assert.fail('the response has no body')).getReader();
  let text = '';
  return async (wanted: string) => {
    while (!text.includes(wanted)) {
      const { value } = await reader.read();
      text += Buffer.from(value ?? assert.fail(`the stream ended without ${wanted}: ${text}`));
    }
  };
}

async function prepareRegistration(t: TestContext): Promise<Action> {
  const member = await startMember();
  t.after(member.stop);
  const send = await logInAsRoot(member.url);
  const readUntil = readStream(await send('GET', '/v1/watch?service=orders&snapshot=true'));
  await readUntil('"snap"');

  return async () => {
    await send('PUT', '/v1/services/orders/instances/leased', { url: 'http://127.0.0.1:1' });
    await send('PUT', '/v1/services/orders/instances/declared', {
      url: 'http://127.0.0.1:2',
      permanent: true,
    });
    await readUntil('declared');
    assert.match(await (await send('GET', '/v1/services/orders/instances')).text(), /declared/);
    assert.match(await (await send('GET', '/v1/events?service=orders')).text(), /"registered"/);
  };
}

async function prepareProxiedCall(t: TestContext): Promise<Action> {
  const { muster, calls } = connectWithCalls({ endpoints: url });
  const proxy = new ServiceProxy({ muster, calls, warn: assert.fail });
  t.after(async () => {
    await proxy.close();
    await muster.close();
  });

  const instance = createServer((_, response) => response.end('ordered'));
  await addInstance(muster, 'orders', instance);
  const port = await proxy.listen('127.0.0.1', 0);

  return async () => {
    const { body } = await call('HTTP/1.1', port, `orders.localhost:${port}`);
    assert.equal(body, 'ordered');
  };
}

async function prepareService(): Promise<Action> {
  const project = await Project.create();
  project.write({ web: { command: `${COMMAND} > /dev/null` } });
  const source = { file: `${project.cwd}/muster.yaml`, env: { ...process.env, MUSTER_ENDPOINTS: url } };
  const application = new Application(source, [], Object.assign(new Output(), { say() {} }));
  const { loop, supervisor } = application;

  return async () => {
    const specs = readApplication(source, []);
    await supervisor.start(specs);
    await loop.waitUntil(() => supervisor.replicas.every(({ isUp }) => isUp));
    for (const spec of specs) await supervisor.restart(spec, {}, () => {});
    await application.shutDown({ cause: 'interrupt' });
  };
}

async function prepareChange(t: TestContext): Promise<Action> {
  const muster = connect({ endpoints: url });
  t.after(() => muster.close());
  await muster.services.register({ name: 'pager', url: 'http://127.0.0.1:1' });
  const config = await muster.config('pager');

  return async () => {
    const response = await fetch(`${url}/v1/configs/pager?every=1s`, {
      method: 'PUT',
      headers: { 'content-type': 'application/yaml', prefer: 'wait' },
      body: 'size: 20',
      signal: AbortSignal.timeout(60_000),
    });
    assert.equal(response.status, 200, await response.text());
    assert.deepEqual(config.value, { size: 20 });
  };
}

/** Does what a table follows, in this process. Only the functions that run meanwhile count. */
type Action = () => Promise<void>;

/** Each heading with a table of steps has a function here, which sets up what the action needs and returns the action. */
const PATHS: Record<string, (t: TestContext) => Action | Promise<Action>> = {
  'A put': () => put,
  'A watch': () => watch,
  'A registration': prepareRegistration,
  'A call through the proxy': prepareProxiedCall,
  'A service of `muster.yaml`': prepareService,
  'A change of a configuration': prepareChange,
};

async function assertPath(heading: string, act: Action): Promise<void> {
  const section = SECTIONS.filter((text) => text.startsWith(`${heading}\n`)).join('');
  const steps = [...section.matchAll(/^\| `(\S+)` \| (?:`(\S+)` )?\|/gm)];
  assert.notEqual(steps.length, 0, `the page has no table under ${heading}`);

  await inspector.post('Profiler.takePreciseCoverage');
  await act();
  const { result } = await inspector.post('Profiler.takePreciseCoverage');
  for (const [, file = '', name = ''] of steps) {
    const functions = result.find((script) => script.url === new URL(file, ROOT).href)?.functions ?? [];
    const ran = functions.filter(({ ranges }) => ranges[0]?.count).map(({ functionName }) => functionName);
    assert.ok(
      name === '' ? ran.length > 0 : ran.includes(name),
      `${file} ${name} did not run; these did: ${ran}`,
    );
  }
}

test('every file and folder that the page names exists', () => {
  const named = PAGE.match(/(?<=`)(packages|apps|test)\/[^`]+/g) ?? assert.fail('the page names no file');
  assert.deepEqual(
    named.filter((path) => !existsSync(new URL(path, ROOT))),
    [],
  );
});

test('the page shows the interceptors around EtcdApi in their order', () => {
  const section = SECTIONS.find((text) => text.startsWith('The interceptors around')) ?? '';
  const shown = [...section.matchAll(/^\| ([a-z ]+) \| `/gm)].map(([, name]) => name);
  const parts: Partial<InterceptorParts> = { clock: new ManualClock() };
  // Only stacking the interceptors needs the other parts.
  const listed = listInterceptors(parts as InterceptorParts).map(({ name }) => name);
  assert.deepEqual(shown, listed);
});

test('every table of steps is checked', () => {
  const withTable = SECTIONS.filter((text) => text.includes('\n| file | function |'));
  const headings = withTable.map((text) => text.split('\n')[0]);
  assert.deepEqual(new Set(headings), new Set(Object.keys(PATHS)));
});

for (const [heading, prepare] of Object.entries(PATHS))
  test(`"${heading}" takes the steps of its table`, async (t) => assertPath(heading, await prepare(t)));
