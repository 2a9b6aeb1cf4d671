/** Checks docs/internals/architecture.md against the tree, and its two paths against what V8 sees a real member run. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { after, test } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { freePorts } from '../../support/ports.ts';

const ROOT = new URL('../../..', import.meta.url);
const PAGE = readFileSync(new URL('docs/internals/architecture.md', ROOT), 'utf8');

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

async function assertPath(heading: string, request: () => Promise<void>): Promise<void> {
  const section = PAGE.split(/^## /m).find((text) => text.startsWith(`${heading}\n`)) ?? '';
  const steps = [...section.matchAll(/^\| `(\S+)` \| (?:`(\S+)` )?\|/gm)];
  assert.notEqual(steps.length, 0, `the page has no table under ${heading}`);

  await inspector.post('Profiler.takePreciseCoverage');
  await request();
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

test('a put takes the steps of its table', () => assertPath('A put', put));

test('a watch takes the steps of its table', () =>
  assertPath('A watch', async () => {
    const { body } = await post('/v3/watch', { create_request: { key: 'YQ==' } });
    let text = '';
    for await (const chunk of body ?? []) {
      if (text === '') await put();
      text += Buffer.from(chunk);
      if (text.includes('"events"')) return;
    }
    assert.fail(`the watch ended without an event: ${text}`);
  }));
