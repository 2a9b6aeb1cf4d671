/** Checks docs/internals/architecture.md against the tree, and each of its tables of steps against what V8 sees this process run. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { Session } from 'node:inspector/promises';
import { after, type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { freePorts } from '../../support/ports.ts';

const ROOT = new URL('../../..', import.meta.url);
const PAGE = readFileSync(new URL('docs/internals/architecture.md', ROOT), 'utf8');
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
const { createLogger } = await import('../../../packages/daemon/src/logger.ts');
const { ServiceProxy } = await import('../../../packages/proxy/src/index.ts');
const { connectWithCalls } = await import('@muster/sdk/calls');
const { addInstance } = await import('../../support/musterd-proxy.ts');
const { Application } = await import('../../../apps/musterd/src/application/application.ts');
const { readApplication } = await import('../../../apps/musterd/src/application/file.ts');
const { Output } = await import('../../../apps/musterd/src/application/output.ts');
const { COMMAND, Project } = await import('../../support/application.ts');
const { call } = await import('../proxy/stage.ts');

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
after(() => server.stop());
await server.serving();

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

/** Does what a table follows, in this process. Only the functions that run meanwhile count. */
type Action = () => Promise<void>;

/** Each heading with a table of steps has a function here, which sets up what the action needs and returns the action. */
const PATHS: Record<string, (t: TestContext) => Action | Promise<Action>> = {
  'A put': () => put,
  'A watch': () => watch,
  'A call through the proxy': prepareProxiedCall,
  'A service of `muster.yaml`': prepareService,
};

async function assertPath(heading: string, act: Action): Promise<void> {
  const section = SECTIONS.find((text) => text.startsWith(`${heading}\n`)) ?? '';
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

test('every table of steps is checked', () => {
  const withTable = SECTIONS.filter((text) => text.includes('\n| file | function |'));
  const headings = withTable.map((text) => text.split('\n')[0]);
  assert.deepEqual(new Set(headings), new Set(Object.keys(PATHS)));
});

for (const [heading, prepare] of Object.entries(PATHS))
  test(`"${heading}" takes the steps of its table`, async (t) => assertPath(heading, await prepare(t)));
