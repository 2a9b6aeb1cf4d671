/** Clients that are generated, with default settings, from the document that a packed `musterd` serves. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { envOf, installExample } from '../../../interop/calls/stacks/stack.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { installed, packed } from '../../../support/packed.ts';
import { freePorts } from '../../../support/ports.ts';
import { pythonProgram } from '../../../support/python.ts';

const GENERATOR = pythonProgram('openapi-python-client');
const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
/** Each filter of the examples matches another two of their three instances. */
const FILTERED = ["team red: ['a', 'b']", "tag eu: ['a', 'c']", "version 2: ['b', 'c']"];

/** It is compiled against the generated types, and runs after the example. */
const MORE_TYPESCRIPT = `
import assert from 'node:assert/strict';
import createClient from 'openapi-fetch';
import type { paths } from './muster.js';

const client = createClient<paths>({ baseUrl: process.env.MUSTER_URL });
for (const key of ['a/b', '..', '/a//b/', 'a b+c&d=é,%2F']) {
  await client.PUT('/v1/entry', { params: { query: { key } }, body: { value: key } });
  const { data } = await client.GET('/v1/entry', { params: { query: { key } } });
  assert.deepEqual([data?.key, data?.value], [key, key]);
}
const params = { path: { key: 'raw/a' } };
await client.PUT('/v1/kv/{key}', { params, body: { rate: 10 } });
assert.deepEqual((await client.GET('/v1/kv/{key}', { params })).data, { rate: 10 });
const page = await client.GET('/v1/kv', { params: { query: { prefix: 'raw/', keysOnly: true } } });
assert.deepEqual(page.data?.items.map(({ key }) => key), ['raw/a']);
const body = { if: [{ key: 'raw/a', version: 1 }], then: [{ delete: { prefix: 'raw/' } }] };
assert.equal((await client.POST('/v1/txn', { body })).data?.results[0].delete?.deleted, 1);
assert.equal((await client.GET('/v1/kv/{key}', { params })).error?.code, 'KEY_NOT_FOUND');
await client.PUT('/v1/services/{name}/instances/{id}', {
  params: { path: { name: 'orders', id: '10.0.0.4:80' } },
  body: { url: 'http://10.0.0.4', tags: ['a,b'], metadata: { team: 'red', note: 'x=1, y+z' } },
});
for (const query of [{ meta: ['team=red', 'note=x=1, y+z'] }, { tag: ['a,b'] }]) {
  const { data } = await client.GET('/v1/services/{name}/instances', { params: { path: { name: 'orders' }, query } });
  assert.deepEqual(data?.instances.map(({ id }) => id), ['10.0.0.4:80']);
}
const shop = { path: { name: 'team/shop' } };
const config = { params: shop };
await client.PUT('/v1/configs/{name}', { ...config, body: { rate: 10 } });
const files = [{ name: 'team/shop', ns: 'staging', format: 'yaml' as const, text: 'burst: 5 # c' }];
assert.equal((await client.POST('/v1/configs', { body: { files } })).data?.state, 'promoted');
const merged = await client.GET('/v1/configs/{name}', { params: { ...shop, query: { ns: 'staging' } } });
assert.deepEqual(merged.data, { rate: 10, burst: 5 });
const text = 'rate = 20 # c';
await client.PUT('/v1/configs/{name}', { params: { ...shop, query: { format: 'toml' } }, body: text, bodySerializer: String });
const source = await client.GET('/v1/configs/{name}', { params: { ...shop, query: { source: true } }, parseAs: 'text' });
assert.equal(source.data, text);
assert.equal((await client.GET('/v1/configs/{name}/diff', config)).data?.differences[0].after, '20');
await client.POST('/v1/configs/{name}/rollback', config);
assert.deepEqual((await client.GET('/v1/configs/{name}', config)).data, { rate: 10 });`;

let project: Promise<string> | undefined;

/** Starts an empty registry. Resolves with its URL. */
async function startRegistry(t: TestContext): Promise<string> {
  const cwd = await (project ??= packed(NAMES.musterd).then((tarball) => installed(tarball)));
  const [url, peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const flags = [
    `--data-dir=${join(temporaryDirectory('registry'), 'data')}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=default=${peerUrl}`,
  ];
  const server = new Child(process.execPath, [join(cwd, 'node_modules/.bin/musterd'), 'server', ...flags]);
  t.after(() => server.stop('SIGKILL'));
  await server.ready(async () => assert.ok((await fetch(`${url}/v1/kv`)).ok), 60_000);
  return url as string;
}

/** Resolves with all the output. Rejects with it if the command fails. */
async function run(cwd: string, env: NodeJS.ProcessEnv, command: string, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(command, args, { cwd, env }).catch((error) =>
    assert.fail(`${error.message}\n${error.stdout}`),
  );
  return stdout + stderr;
}

test('openapi-fetch with openapi-typescript puts, gets, registers and filters', async (t) => {
  const [url, cwd] = await Promise.all([startRegistry(t), installExample('openapi-fetch', [])]);
  const env = { ...envOf([url]), MUSTER_URL: url, FORCE_COLOR: '0' };
  writeFileSync(join(cwd, 'more.ts'), MORE_TYPESCRIPT);
  assert.doesNotMatch(await run(cwd, env, 'npm', 'run', 'generate'), /⚠|✘/);
  await run(cwd, env, 'npm', 'run', 'check');
  const printed = await run(cwd, env, 'node', 'main.ts');
  const lines = printed.replaceAll('[ ', '[').replaceAll(' ]', ']').trim().split('\n');
  assert.deepEqual(lines, ['{ rate: 10 }', 'hello', '<Buffer ff 00>', ...FILTERED]);
  await run(cwd, env, 'node', 'more.ts');
});

test('openapi-python-client generates every operation, and each works', { skip: !GENERATOR }, async (t) => {
  const url = await startRegistry(t);
  const cwd = await installExample('openapi-python-client', []);
  cpSync(here('../../../interop/store/clients/python/generated_client.py'), join(cwd, 'more.py'));
  const PATH = [dirname(GENERATOR as string), process.env.PATH].join(delimiter);
  const env = { ...process.env, PATH, MUSTER_URL: url };
  const generate = ['generate', '--url', `${url}/openapi.json`, '--meta', 'none', '--fail-on-warning'];
  await run(cwd, env, 'openapi-python-client', ...generate);
  const lines = (await run(cwd, env, 'python', 'more.py')).trim().split('\n');
  assert.deepEqual(lines, ["{'rate': 10}", 'hello', "b'\\xff\\x00'", ...FILTERED]);
});
