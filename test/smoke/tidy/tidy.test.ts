/** The repository polices itself: import arrows, what the core may not touch, dead files and exports, sizes. */
import assert from 'node:assert/strict';
import { dirname, join, normalize } from 'node:path';
import { test } from 'node:test';
import { files, read } from '../../../apps/dev/src/repository.ts';

type Source = { readonly path: string; readonly text: string; readonly imports: readonly Import[] };
type Import = { readonly from: string; readonly typeOnly: boolean; readonly names: readonly string[] };

const sources: Source[] = files
  // Examples are programs of others.
  .filter((path) => /\.(ts|tsx|mjs)$/.test(path) && !/\.d\.ts$|^apps\/examples\//.test(path))
  .map((path) => {
    const text = read(path);
    return { path, text, imports: importsOf(text) };
  });

function importsOf(text: string): Import[] {
  const found: Import[] = [];
  const statement =
    /^\s*(import|export)\s+(type\s+)?([^'";]*?)\s*from\s+'([^']+)'|^\s*import\s+'([^']+)'|import\('([^']+)'\)/gm;
  for (const match of text.matchAll(statement)) {
    const clause = match[3] ?? '';
    const inner = /\{([\s\S]*)\}/.exec(clause)?.[1] ?? '';
    const parts = inner
      .split(',')
      .map((part) => part.trim())
      .filter((part) => part !== '');
    const typeOnly =
      match[2] !== undefined || (parts.length > 0 && parts.every((part) => part.startsWith('type ')));
    found.push({
      from: (match[4] ?? match[5] ?? match[6]) as string,
      typeOnly,
      names: parts.filter((part) => !part.startsWith('type ')).map((part) => part.split(' as ')[0] as string),
    });
  }
  return found;
}

const isTest = (path: string) =>
  /(\.test|-suite)\.tsx?$/.test(path) || /^(packages|apps)\/[^/]+\/test\//.test(path);
const workspace = (path: string) => /^(packages|apps)\/[^/]+/.exec(path)?.[0];

/** What may import what. `types` may be imported as types alone. */
const ARROWS: Record<string, { readonly values: readonly string[]; readonly types: readonly string[] }> = {
  'packages/base': { values: [], types: [] },
  'packages/contract': { values: ['base'], types: [] },
  'packages/admission': { values: ['base', 'contract'], types: [] },
  'packages/process': { values: ['base'], types: [] },
  'packages/services': { values: ['base', 'contract'], types: [] },
  'packages/verdicts': { values: ['base', 'contract'], types: [] },
  'packages/files': { values: ['base', 'contract'], types: [] },
  'packages/raft': { values: ['base'], types: [] },
  'packages/kv': { values: ['base', 'admission', 'contract'], types: [] },
  'packages/member': { values: ['base', 'admission', 'contract', 'raft', 'kv'], types: [] },
  'packages/disk': { values: ['base', 'admission', 'contract'], types: ['raft', 'kv', 'member'] },
  'packages/etcd': { values: ['base', 'admission', 'contract', 'http-server', 'http2'], types: ['kv'] },
  'packages/store-access': { values: ['base', 'admission', 'contract'], types: ['kv'] },
  'packages/http2': { values: ['base', 'admission'], types: [] },
  'packages/probes': { values: ['base', 'admission', 'contract', 'services', 'http2'], types: [] },
  'packages/http-server': { values: ['base', 'admission', 'http2', 'process'], types: [] },
  'packages/daemon': {
    values: [
      'base',
      'admission',
      'http-server',
      'registry',
      'configs',
      'gateway',
      'adapters',
      'probes',
      'process',
    ],
    types: [],
  },
  'packages/etcd-client': {
    values: ['base', 'admission', 'contract', 'etcd', 'http-server', 'process'],
    types: ['kv'],
  },
  'packages/peer': { values: ['base', 'admission', 'http-server'], types: ['raft', 'kv', 'member'] },
  'packages/registry': {
    values: ['base', 'admission', 'contract', 'etcd', 'services', 'store-access', 'verdicts'],
    types: ['kv'],
  },
  'packages/configs': {
    values: [
      'base',
      'admission',
      'contract',
      'etcd',
      'files',
      'registry',
      'services',
      'store-access',
      'verdicts',
    ],
    types: ['kv'],
  },
  // The adapters and the gateway are given a Registry, and can reach nothing else of that package.
  'packages/adapters': {
    values: ['base', 'admission', 'contract', 'etcd', 'http-server', 'services'],
    types: ['registry'],
  },
  'packages/gateway': {
    values: [
      'base',
      'admission',
      'contract',
      'etcd',
      'adapters',
      'configs',
      'files',
      'services',
      'store-access',
    ],
    types: ['kv', 'registry'],
  },
  'packages/calls': { values: ['base', 'contract', 'http2', 'services'], types: [] },
  'packages/sdk': {
    values: ['base', 'admission', 'contract', 'calls', 'files', 'services', 'probes'],
    types: [],
  },
  'packages/proxy': { values: ['base', 'contract', 'calls', 'sdk', 'http2', 'services'], types: [] },
  'packages/supervisor': { values: ['base', 'contract'], types: [] },
  'packages/sign-in': { values: [], types: [] },
  'packages/grpc-resolver': { values: [], types: ['sdk'] },
  'apps/server': {
    values: [
      'base',
      'admission',
      'contract',
      'raft',
      'kv',
      'member',
      'disk',
      'etcd',
      'etcd-client',
      'files',
      'peer',
      'gateway',
      'http-server',
      'daemon',
      'services',
      'process',
    ],
    types: [],
  },
  'apps/gateway': {
    values: [
      'etcd',
      'base',
      'admission',
      'contract',
      'kv',
      'etcd-client',
      'gateway',
      'http-server',
      'daemon',
      'process',
    ],
    types: [],
  },
  'apps/musterd': {
    values: [
      'base',
      'calls',
      'cli',
      'contract',
      'files',
      'gateway-app',
      'proxy',
      'sdk',
      'server',
      'sign-in',
      'supervisor',
      'services',
      'probes',
      'process',
    ],
    types: [],
  },
  'apps/dev': { values: ['musterd', 'sdk'], types: [] },
  // Of disk: what a snapshot file says, and a data directory made of one; both work without a server.
  'apps/cli': {
    values: [
      'base',
      'contract',
      'etcd',
      'etcd-client',
      'disk',
      'files',
      'sdk',
      'services',
      'process',
      'store-access',
    ],
    types: ['kv'],
  },
  'apps/dashboard': { values: ['sdk', 'base', 'contract', 'sign-in', 'services'], types: [] },
};

/** Values that an adapter may take from a core package besides its types, with the reason. */
const EXCEPTIONS = new Set([
  'apps/dashboard @muster/dev/licenses', // its build collects notices as the release does
  'packages/disk member:WalError', // the port's own error class: the member tells it by its field
  'packages/disk @muster/kv/storage', // the layout of the tables, which the engine stores and backups convert
  'packages/disk member:RAFT_META_KEY',
  'packages/disk member:decodeRaftMeta',
  'packages/disk member:encodeRaftMeta',
  // Before a restore, copies of a backup and of a member's data are opened as a member would open them.
  'packages/disk kv:StateMachine',
  'packages/disk member:commitAt',
  'packages/disk member:replayLog',
  // All locks and elections over `EtcdApi` use one queue.
  'apps/cli @muster/kv/wait-queue',
  'packages/registry @muster/kv/wait-queue',
  // `doctor` checks names and explains failed handshakes as the servers do.
  'apps/cli http-server:checkHost',
  'apps/cli http-server:tlsReason',
  // It reads the values of its flags as the servers do.
  'apps/cli daemon:BadValue',
  'apps/cli daemon:parseBoolean',
  'apps/cli daemon:parseNames',
  'apps/cli daemon:fetchMetrics', // the doctor reads a member's metrics as a gateway does
  'apps/cli @muster/daemon/version',
  'apps/cli @muster/daemon/help', // all commands have one style of help
  // A server probes only the addresses that the operator has allowed.
  'packages/daemon contract:hostAndPort',
  'packages/daemon contract:isWildcard',
  'packages/gateway registry:REGISTRY_LIMITS', // one table has all limits that flags can set
  'packages/gateway kv:GrantedPermissions', // a token's scope covers ranges exactly as a role does
  'packages/gateway kv:watchReason', // a scoped token's watch ends with the same texts as a user's
  'packages/gateway kv:listAccesses', // a refusal names the permission that the store has missed
  'packages/gateway kv:pendingWatch', // a watch waits for its token's check as it does for the store's
  'packages/registry kv:GrantedPermissions', // a reader's claim is checked against its roles, which costs no write
  'packages/registry kv:watchReason', // so does a subscriber that may not join a feed
  'apps/musterd @muster/configs/values', // reads .env files, and writes values as files and variables
  'apps/cli @muster/calls/balancer', // says which instances the SDK would call, and why
  'apps/cli @muster/calls/router',
]);

test('imports follow the arrows of docs/internals/architecture.md', () => {
  const wrong: string[] = [];
  for (const { path, imports } of sources) {
    const own = workspace(path);
    if (!own || isTest(path)) continue;
    const allowed = ARROWS[own];
    assert.ok(allowed, `${own} has no row in the table of arrows`);
    for (const { from, typeOnly, names } of imports) {
      const target = /^@muster\/([^/]+)/.exec(from)?.[1];
      if (!target || `packages/${target}` === own || allowed.values.includes(target)) continue;
      if (typeOnly && allowed.types.includes(target)) continue;
      if (EXCEPTIONS.has(`${own} ${from}`)) continue;
      if (names.length > 0 && names.every((name) => EXCEPTIONS.has(`${own} ${target}:${name}`))) continue;
      wrong.push(`${path} imports ${from}${typeOnly ? ' (types)' : ''}`);
    }
  }
  assert.deepEqual(wrong, []);
});

test('the store knows no services, and no package of the server depends on a client', () => {
  const findDependencies = (folders: readonly string[], banned: RegExp) =>
    folders.flatMap((folder) =>
      Object.keys(JSON.parse(read(`${folder}/package.json`)).dependencies)
        .filter((name) => banned.test(name))
        .map((name) => `${folder} depends on ${name}`),
    );
  const store = ['raft', 'kv', 'member', 'disk'].map((name) => `packages/${name}`);
  const handlers = ['registry', 'adapters', 'gateway', 'daemon', 'etcd'].map((name) => `packages/${name}`);
  const server = [...store, ...handlers, 'apps/server', 'apps/gateway'];

  assert.deepEqual(findDependencies(store, /^@muster\/services$/), []);
  assert.deepEqual(findDependencies(server, /^@muster\/(calls|sdk)$/), []);
});

test('services does no I/O, and takes the time and chance from its caller', () => {
  const banned =
    /Date\.now|new Date\(\)|Math\.random|\bset(Timeout|Interval)\b|\bperformance\b|\bprocess\.|'node:/;
  const wrong = sources
    .filter(({ path }) => workspace(path) === 'packages/services' && !isTest(path))
    .filter(({ text }) => banned.test(withoutComments(text)));
  assert.deepEqual(
    wrong.map(({ path }) => path),
    [],
  );
});

test('relative imports stay inside their workspace, and the SDK has undici, calls and probes in src/node alone', () => {
  const wrong: string[] = [];
  for (const { path, imports } of sources) {
    const own = workspace(path);
    if (!own) continue;
    for (const { from } of imports) {
      if (from.startsWith('.') && !normalize(join(dirname(path), from)).startsWith(`${own}/`)) {
        // The repository's own manifest has the one version of all packages.
        if (!isTest(path) && path !== 'packages/daemon/src/version.ts')
          wrong.push(`${path} reaches out to ${from}`);
      }
      const nodeOnly = /^(undici|node:|@muster\/(calls|files|probes))/.test(from);
      if (nodeOnly && own === 'packages/sdk' && !path.startsWith('packages/sdk/src/node/') && !isTest(path)) {
        wrong.push(`${path} imports ${from}`);
      }
    }
  }
  assert.deepEqual(wrong, []);
});

test("only connect() imports the SDK's integrations", () => {
  const folder = 'packages/sdk/src/node/integrations';
  const importers = sources
    .filter(({ path }) => workspace(path) && !isTest(path) && !path.startsWith(folder))
    .filter(({ path, imports }) =>
      imports.some(({ from }) => dirname(join(dirname(path), from)).startsWith(`${folder}/`)),
    );
  assert.deepEqual(
    importers.map(({ path }) => path),
    ['packages/sdk/src/node/connect.ts'],
  );
});

test("only the tree of ctl's commands imports their definitions, and no command imports the tree", () => {
  const wrong = sources
    .filter(({ path }) => path.startsWith('apps/cli/src/') && !isTest(path))
    .filter(({ path, imports }) =>
      imports.some(({ from }) =>
        from.endsWith('/definitions.ts')
          ? !path.endsWith('/commands/root.ts')
          : from.endsWith('/root.ts') && path.includes('/commands/'),
      ),
    );
  assert.deepEqual(
    wrong.map(({ path }) => path),
    [],
  );
});

test('the private names of Node and of other libraries are in one file on each side', () => {
  // Subclasses of streams are meant to implement the first ones. The others belong to bundlers and OpenTelemetry's conventions.
  const documented = /\b_(read|write|writev|final|destroy)\b|__PURE__|'_OTHER'/g;
  const isPrivate = /[.'{]\s?_{1,2}[A-Za-z]|Symbol\.for\('(?!muster\.)/;
  const holders = sources
    .filter(
      ({ path }) =>
        /^packages\/(services|probes|calls|sdk|proxy|grpc-resolver|process|http-server|http2|peer|etcd-client)\/src\//.test(
          path,
        ) && !isTest(path),
    )
    .filter(({ text }) => isPrivate.test(withoutComments(text).replace(documented, '')));
  assert.deepEqual(
    holders.map(({ path }) => path),
    [
      'packages/http-server/src/connections/private-names.ts',
      'packages/sdk/src/node/process/private-names.ts',
    ],
  );
});

test('raft, kv, member, the supervisor and the judge know no clock, no randomness, no timers and nothing of Node', () => {
  const banned =
    /\bDate\b|Math\.random|\bset(Timeout|Interval|Immediate)\b|\bqueueMicrotask\b|\bperformance\b|\bprocess\.|\bBuffer\b|['"]node:/;
  const wrong: string[] = [];
  for (const { path, text } of sources) {
    if (!/^packages\/(base|admission|raft|kv|member|supervisor|verdicts)\/src\//.test(path) || isTest(path))
      continue;
    withoutComments(text)
      .split('\n')
      .forEach((line, i) => {
        const allowed = path.endsWith('kv/src/testing/memory-engine.ts') && /queueMicrotask/.test(line);
        if (banned.test(line) && !allowed) wrong.push(`${path}:${i + 1} ${line.trim()}`);
      });
  }
  assert.deepEqual(wrong, []);
});

function withoutComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, (c) => c.replace(/[^\n]/g, ' ')).replace(/(^|\s)\/\/.*$/gm, '$1');
}

/** Started by a command or a bundler, not by an import. */
const ENTRY =
  /(^|\/)(index|main|bootstrap|generate|check-gateway-json|bench\/configs\/serving)\.(ts|tsx|mjs)$|\.test\.tsx?$|vite\.config\.ts$|\.(worker|child|fixture)\.ts$/;

/** What a package's own table of exports names. */
function exportedFiles(path: string): string[] {
  if (!/^(packages|apps)\/[^/]+\/package\.json$/.test(path)) return [];
  const table = JSON.stringify((JSON.parse(read(path)) as { exports?: unknown }).exports ?? {});
  return [...table.matchAll(/"(\.\/src\/[^"]+)"/g)].map((match) => join(dirname(path), match[1] as string));
}

test('ids that a client chooses are keys of an IntegerMap, and not of a Map or Set', () => {
  // The ids of members are hashes that the cluster computes.
  const allowed = /^packages\/kv\/src\/state-machine\/cluster-table\.ts$/;
  const wrong = sources
    .filter(({ path }) => workspace(path) !== undefined && !isTest(path) && !allowed.test(path))
    .filter(({ text }) => /\b(Map|Set)<bigint\b/.test(withoutComments(text)));
  assert.deepEqual(
    wrong.map(({ path }) => path),
    [],
  );
});

test('what a client sent or stored is read with parseUrl, and not checked with URL.canParse', () => {
  // These read only the settings of their own process.
  const allowed = /\/(project|transport\/endpoints)\.ts$/;
  const wrong = sources
    .filter(({ path }) => workspace(path) !== undefined && !isTest(path) && !allowed.test(path))
    .filter(({ text }) => withoutComments(text).includes('URL.canParse'));
  assert.deepEqual(
    wrong.map(({ path }) => path),
    [],
  );
});

test('a file URL becomes a path with fileURLToPath, because its pathname has %20 for a space', () => {
  const wrong = sources.filter(({ text }) => /import\.meta\.url,?\s*\)\.pathname/.test(text));
  assert.deepEqual(
    wrong.map(({ path }) => path),
    [],
  );
});

test('every source file is reached by an import', () => {
  const reached = new Set<string>(files.flatMap(exportedFiles));
  for (const { path, text, imports } of sources) {
    for (const { from } of imports)
      if (from.startsWith('.')) reached.add(normalize(join(dirname(path), from)));
    for (const match of text.matchAll(/new URL\('([^']+)', import\.meta\.url\)/g)) {
      reached.add(normalize(join(dirname(path), match[1] as string)));
    }
  }
  const dead = sources
    .map((source) => source.path)
    .filter((path) => !ENTRY.test(path) && !reached.has(path) && !path.startsWith('.ci/'));
  assert.deepEqual(dead, []);
});

test('every export is used outside its file, or is public', () => {
  const words = new Map<string, Set<string>>();
  for (const { path, text } of sources) {
    for (const word of new Set(withoutComments(text).match(/[A-Za-z_$][\w$]*/g))) {
      let set = words.get(word);
      if (!set) words.set(word, (set = new Set()));
      set.add(path);
    }
  }
  const dead: string[] = [];
  const publicFiles = new Set(
    sources.flatMap(({ path, text }) =>
      [...text.matchAll(/^export type \* from '([^']+)'/gm)].map((m) => join(dirname(path), m[1] as string)),
    ),
  );
  for (const { path, text } of sources) {
    if (/\/gen\//.test(path) || isTest(path) || publicFiles.has(path)) continue;
    for (const match of withoutComments(text).matchAll(
      /^export (?:async )?(?:function\*?|const|let|class|interface|type|abstract class) ([A-Za-z_$][\w$]*)/gm,
    )) {
      const name = match[1] as string;
      if ((words.get(name)?.size ?? 0) < 2) dead.push(`${path} exports ${name}`);
    }
  }
  assert.deepEqual(dead, []);
});

test('no index of the product exports helpers for tests', () => {
  const indexes = product.filter(({ path }) => path.endsWith('/index.ts'));
  const wrong = indexes.filter(({ imports }) => imports.some(({ from }) => from.includes('/testing')));
  assert.deepEqual(
    wrong.map(({ path }) => path),
    [],
  );
});

test('no default exports, no star exports of values, no skipped tests', () => {
  const wrong: string[] = [];
  for (const { path, text } of sources) {
    // Vite asks for a default export.
    if (path.endsWith('vite.config.ts')) continue;
    if (path === 'test/smoke/tidy/tidy.test.ts') continue;
    const code = withoutComments(text);
    if (/^export default/m.test(code)) wrong.push(`${path} has a default export`);
    if (/^export \* from/m.test(code)) wrong.push(`${path} re-exports everything`);
    if (/\b(it|test|describe|suite)\.(skip|todo|only)\(/.test(code)) wrong.push(`${path} leaves a test out`);
  }
  assert.deepEqual(wrong, []);
});

test('files stay below 600 lines, tests and generated code aside', () => {
  const long = sources
    .filter(({ path }) => !isTest(path) && !/\/gen\//.test(path) && !path.startsWith('test/'))
    .map(({ path, text }) => ({ path, lines: text.split('\n').length }))
    .filter(({ lines }) => lines > 600);
  assert.deepEqual(long, []);
});

const product = sources.filter(({ path }) => /^(packages|apps)\/[^/]+\/src\//.test(path) && !isTest(path));

test('no folder has more than 25 product files', () => {
  const folders = [...Map.groupBy(product, ({ path }) => dirname(path))];
  assert.deepEqual(
    folders.filter(([, inside]) => inside.length > 25).map(([folder]) => folder),
    [],
  );
});

test('the folders of a package do not import each other in a cycle, not even for types', () => {
  const edges = new Map<string, Set<string>>();
  for (const { path, imports } of product) {
    const targets = edges.get(dirname(path)) ?? new Set();
    edges.set(dirname(path), targets);
    for (const { from } of imports) if (from.startsWith('.')) targets.add(dirname(join(dirname(path), from)));
    targets.delete(dirname(path));
  }
  const isInCycle = (folder: string): boolean => {
    // Iterating over a set also visits what is added meanwhile.
    const reached = new Set(edges.get(folder));
    for (const next of reached) for (const further of edges.get(next) ?? []) reached.add(further);
    return reached.has(folder);
  };
  assert.deepEqual([...edges.keys()].filter(isInCycle), []);
});

test('nothing names a path of one machine', () => {
  const wrong = files
    .filter(
      (path) => !/pnpm-lock|\.(png|ico|woff2|bin)$/.test(path) && path !== 'test/smoke/tidy/tidy.test.ts',
    )
    .filter((path) => /(^|[^A-Za-z0-9_.])\/(work|farm|root)\//.test(read(path)));
  assert.deepEqual(wrong, []);
});

test('every package has a README', () => {
  const wrong: string[] = [];
  for (const name of new Set(files.map((path) => /^packages\/[^/]+/.exec(path)?.[0]))) {
    if (name && !files.includes(`${name}/README.md`)) wrong.push(`${name} has no README.md`);
  }
  assert.deepEqual(wrong, []);
});
