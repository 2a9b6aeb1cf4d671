/** The SDK as others get it: packed, installed by npm outside of the repository, and used there. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, matchesGlob } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { checkPackage } from '../../../apps/dev/src/release/pack.ts';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { assertPrints, exampleCertificates, examplesOf } from '../../support/examples.ts';
import { listLoaded } from '../../support/loaded.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { projectWith } from '../../support/npm.ts';
import { packed } from '../../support/packed.ts';
import { stressTest } from '../../support/stress.ts';
import { buildPage } from './page-modules.ts';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../../..', import.meta.url));

/** By names of their own, so that they are installed together. */
const UNDICIS = ['undici-7@npm:undici@7', 'undici-8@npm:undici@8'] as const;

/** HTTP clients that are built on `fetch`. */
const LIBRARIES = ['ky@1', 'ofetch@1', 'axios@1', 'openapi-fetch@0', '@trpc/client@11'] as const;

const PROGRAM = `
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { connect, MusterError } from '${NAMES.sdk}';
import { configs, send } from '${NAMES.sdk}/admin';

const required = createRequire(import.meta.url)('${NAMES.sdk}');
assert.equal(required.connect, connect);

const muster = connect();
const id = 'on-' + process.versions.node;
const view = await muster.services.discover('orders');
const found = new Promise((resolve) =>
  view.on('change', ({ added }) => added.some((instance) => instance.id === id) && resolve()),
);
const registration = await muster.services.register({ name: 'orders', id, url: 'http://127.0.0.1:8080/' });
await found;
await registration.drain();

const key = 'packed/' + id;
const seen = [];
for await (const change of muster.watch({ key })) {
  if (change.type === 'synced') await muster.kv.put(key, 'here');
  else seen.push(change.entry.value);
  if (seen.length === 1) break;
}
assert.deepEqual(seen, ['here']);
await assert.rejects(muster.kv.put(key, 'again', { ifAbsent: true }), MusterError);

const publish = (text) => send(muster, configs.set({ name: id }, { text }, { now: true }));
await publish('{ "rate": 1 }');
const config = await muster.config(id);
const changed = new Promise((resolve) => config.on('change', resolve));
await publish('{ "rate": 2 }');
assert.deepEqual([(await changed).before, config.value], [{ rate: 1 }, { rate: 2 }]);
await muster.close();
console.log(id);
`;

/** Calls by name through what the platform has, and through what a project may have installed of undici. */
const CALLING = `
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { createTRPCUntypedClient, httpLink } from '@trpc/client';
import axios from 'axios';
import ky from 'ky';
import { ofetch } from 'ofetch';
import createClient from 'openapi-fetch';
import { connect } from '${NAMES.sdk}';

const server = createServer((request, response) => request.pipe(response));
await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
const url = 'http://127.0.0.1:' + server.address().port;
const muster = connect();
await muster.services.register({ name: 'mirror', url, shutdown: false });
const here = 'http://mirror.muster/';
const post = { method: 'POST', body: 'hello' };

const answer = await muster.fetch(new Request(here, post));
assert.ok(answer instanceof Response);
assert.equal(await answer.text(), 'hello');
assert.equal(await (await muster.fetch(url, post)).text(), 'hello');
assert.equal(await (await muster.fetch(here, new Request(url, post))).text(), 'hello');
await assert.rejects(muster.fetch('http://nobody.muster/'), { code: 'NO_INSTANCE' });

const dispatcher = muster.dispatcher;
for (const name of process.argv.slice(2)) {
  const undici = await import(name);
  const { body } = await undici.request(here, { ...post, dispatcher });
  assert.equal(await body.text(), 'hello', name);
  assert.equal(await (await undici.fetch(here, { ...post, dispatcher })).text(), 'hello', name);
  await assert.rejects(undici.request('http://nobody.muster/', { dispatcher }), { code: 'NO_INSTANCE' });
}

const json = { result: { data: 7 } };
async function callThroughLibraries(own) {
  assert.deepEqual(await ky.put(here, { json, ...own }).json(), json);
  assert.deepEqual(await ofetch.create({}, own)(here, { method: 'POST', body: json }), json);
  assert.deepEqual((await axios.post(here, json, { adapter: 'fetch', env: own })).data, json);
  assert.deepEqual((await createClient({ baseUrl: here, ...own }).POST('/', { body: json })).data, json);
  const trpc = createTRPCUntypedClient({ links: [httpLink({ url: here, ...own })] });
  assert.equal(await trpc.mutation('mirror', json), 7);
}
await callThroughLibraries({ fetch: muster.fetch });

muster.install();
await callThroughLibraries({});
assert.equal(await (await fetch(here, post)).text(), 'hello');
assert.equal(await (await fetch(url, post)).text(), 'hello');
for (const name of process.argv.slice(2)) {
  const undici = await import(name);
  assert.equal(await (await undici.fetch(here, post)).text(), 'hello', name);
  assert.equal(await (await undici.fetch(url, post)).text(), 'hello', name);
}
await muster.close();
server.close();
console.log('done');
`;

/** What a library of somebody's own would export: it needs every name in the types to be one that can be written down. */
const TYPED = `
import { type Change, connect, jsonCodec, type MusterError } from '${NAMES.sdk}';

export const muster = connect({ endpoints: 'http://127.0.0.1:2379' });
export const visits = jsonCodec<number>();
export const read = () => muster.kv.get('visits', { codec: visits });
export async function follow(heard: (change: Change<number>) => void): Promise<MusterError | undefined> {
  for await (const change of muster.watch('visits', { codec: visits })) heard(change);
  return undefined;
}
`;

const GUIDES = readdirSync(join(root, 'docs/guide')).map((name) => `docs/guide/${name}`);
/** What the documents show. The nightly job runs only once a day, and the example with SQLite needs a database. */
const EXAMPLES = ['packages/sdk/README.md', 'docs/reference/sdk.md', ...GUIDES]
  .flatMap((path) => examplesOf(readFileSync(join(root, path), 'utf8')))
  .filter((code) => !/node:sqlite|cleanUpOnce/.test(code));

const READING = `
import { createWatchClient, discover, get, watch } from '${NAMES.sdk}/modular';

const client = createWatchClient();
console.log(await get(client, 'app/greeting'), (await discover(client, 'orders')).instances);
for await (const change of watch(client, 'app/')) console.log(change);
`;

/** What it takes to follow keys and services over one socket. The other packages are mostly the servers', so their files are named. */
const READING_MODULES = [
  'base/src/{backoff,bytes,did-you-mean,waiting}.ts',
  'contract/src/{client/listeners,parse-server-frame,resource-names,ws-frames}.ts',
  'services/src/{instance/instance,instance/serving,routing/called-instances}.ts',
  'sdk/src/{browser,core,modular,watch}/*',
  'sdk/src/kv/{codec,entry}.ts',
  'sdk/src/services/{list-to-call,service-view}.ts',
  'sdk/src/transport/{connection,endpoints,socket-session,tokens,transport,websocket}.ts',
];

/** `connect()` also writes, logs in, registers and reads configurations. It has no locks, and takes no part in rollouts. */
const WHOLE_MODULES = [
  ...READING_MODULES,
  'base/src/{clock,duration,hosts,or-else}.ts',
  'contract/src/{addresses,config-keys,config-paths,gen/names,json/exact-json,json/json-codec,lane-scope,patterns}.ts',
  'services/src/keys/service-keys.ts',
  'sdk/src/{auth,client}.ts',
  'sdk/src/{kv,leases,services,transport}/*',
  'sdk/src/config/{check-value,config-feed,live-config,page-config}.ts',
];

const PAGES = {
  reading: { script: READING, modules: READING_MODULES },
  whole: {
    script: `import { connect } from '${NAMES.sdk}';\nconsole.log(await connect().kv.get('app/greeting'));\n`,
    modules: WHOLE_MODULES,
  },
};

describe('the SDK as a package', () => {
  let tarball: string;
  let project: string;
  let cluster: MusterCluster;

  before(async () => {
    const started = startMuster(1).then((running) => {
      cluster = running;
    });
    tarball = await packed(NAMES.sdk);
    project = await projectWith(tarball, '@types/node@26', 'typescript@5', 'zod@4', ...UNDICIS, ...LIBRARIES);
    await started;
  });
  after(() => cluster?.close());

  test('is well-formed for those who check packages', () => checkPackage(tarball));

  const runProgram = (name: string, code: string, ...args: readonly string[]) => {
    const program = join(project, name);
    writeFileSync(program, code);
    const env = { ...process.env, MUSTER_ENDPOINTS: cluster.endpoints.join() };
    return run(process.execPath, [program, ...args], { env, timeout: 30_000 });
  };

  test('registers, finds, watches and writes', async () => {
    const { stdout, stderr } = await runProgram('program.js', PROGRAM);
    assert.equal(stdout, `on-${process.versions.node}\n`);
    assert.equal(stderr, '');
  });

  test("loads neither the whole of undici nor Node's copy of it to discover a service", async () => {
    const program = join(project, 'discovering.js');
    writeFileSync(
      program,
      `import { connect } from '${NAMES.sdk}';
      await using muster = connect();
      console.log((await muster.services.discover('nobody')).instances.length);`,
    );
    const { stdout, files, builtins } = await listLoaded([program], {
      MUSTER_ENDPOINTS: cluster.endpoints.join(),
    });
    assert.equal(stdout, '0\n');
    assert.ok(files.some((url) => url.includes('/undici/lib/')));
    assert.deepEqual(
      files.filter((url) => /\/undici\/(index|lib\/(mock|cache|interceptor))/.test(url)),
      [],
    );
    assert.ok(!builtins.includes('internal/deps/undici/undici'));
  });

  test('calls by name, with undici 7 and 8 installed beside it', async () => {
    const { stdout } = await runProgram('calling.js', CALLING, 'undici-8', 'undici-7');
    assert.equal(stdout, 'done\n');
  });

  test('says on an older Node which one it needs', async () => {
    const pretend = "Object.defineProperty(process.versions, 'node', { value: '1.2.3' });";
    const refused = runProgram('old.js', `${pretend} await import('${NAMES.sdk}');`);
    await assert.rejects(
      refused,
      /Error: Muster's SDK needs Node 26 or newer, and this is Node 1\.2\.3\. Install/,
    );
  });

  stressTest(
    'runs the examples of its documents as they stand, as JavaScript, one after the other and again',
    async () => {
      const registry = cluster.endpoints.join();
      const env = { ...process.env, MUSTER_ENDPOINTS: registry, TLS_DIR: exampleCertificates() };
      for (const [i, code] of [...EXAMPLES, ...EXAMPLES].entries()) {
        const program = join(project, `example-${i}.js`);
        writeFileSync(program, code.replaceAll('http://127.0.0.1:2379', registry));
        const { stdout } = await run(process.execPath, [program], { env, timeout: 30_000 });
        assertPrints(code, stdout);
      }
      assert.ok(EXAMPLES.length >= 4, `found ${EXAMPLES.length}`);
    },
  );

  const compilers = {
    // The compiler that most have, with the types of Node alone; and this repository's, with a browser's alone.
    nodenext: ['typescript/bin/tsc', { module: 'nodenext', lib: ['es2022'], types: ['node'] }],
    bundler: [
      join(root, 'node_modules/typescript/bin/tsc'),
      { module: 'esnext', moduleResolution: 'bundler', lib: ['es2022', 'dom'], types: [] },
    ],
  } as const;
  for (const [resolution, [compiler, options]] of Object.entries(compilers)) {
    test(`has types for module resolution ${resolution}, checked to the last line`, async () => {
      const directory = join(project, resolution);
      mkdirSync(directory);
      writeFileSync(join(directory, 'library.ts'), TYPED);
      // They begin with an import of Node's.
      const examples = resolution === 'nodenext' ? EXAMPLES : [];
      for (const [i, code] of examples.entries()) writeFileSync(join(directory, `example-${i}.ts`), code);
      // TypeScript's own libraries are not ours to check; the packages' types are, to the last line.
      const emitted = { skipDefaultLibCheck: true, declaration: true, outDir: 'out' };
      const compilerOptions = { ...options, ...emitted, target: 'es2022', strict: true };
      writeFileSync(join(directory, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
      const program = createRequire(join(project, 'package.json')).resolve(compiler);
      await run(process.execPath, [program, '-p', directory]).catch((error) => assert.fail(error.stdout));
      assert.match(
        readFileSync(join(directory, 'out/library.d.ts'), 'utf8'),
        /Promise<.*Entry<number> \| null>/,
      );
    });
  }

  for (const [name, { script, modules: allowed }] of Object.entries(PAGES)) {
    test(`Vite puts only code that the page uses into the page "${name}"`, async (t) => {
      const { bytes, modules } = await buildPage(join(project, name), script);
      t.diagnostic(`${bytes} bytes`);
      assert.ok(modules.includes('sdk/src/watch/kv-watch.ts'), modules.join());
      assert.deepEqual(
        modules.filter((path) => !allowed.some((pattern) => matchesGlob(path, pattern))),
        [],
      );
    });
  }
});
