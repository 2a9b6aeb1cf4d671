/** Which package, folder and file may import which. */
import assert from 'node:assert/strict';
import { dirname, join, normalize } from 'node:path';
import { test } from 'node:test';
import { read } from '../../../apps/dev/src/repository.ts';
import { isTest, product, sources, workspace } from './sources.ts';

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
    values: ['base', 'admission', 'contract', 'etcd', 'http-server', 'http2', 'process'],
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
  'apps/cli @muster/daemon/version', // all programs have one version
  // A server probes only the addresses that the operator has allowed.
  'packages/daemon contract:hostAndPort',
  'packages/daemon contract:isWildcard',
  'packages/gateway registry:REGISTRY_LIMITS', // one table has all limits that flags can set
  'packages/gateway kv:GrantedPermissions', // a token's scope covers ranges exactly as a role does
  'packages/gateway kv:listAccesses', // a refusal names the permission that the store has missed
  'packages/gateway kv:pendingWatch', // a watch waits for its token's check as it does for the store's
  'packages/registry kv:GrantedPermissions', // a reader's claim is checked against its roles, which costs no write
  'apps/musterd @muster/configs/values', // reads .env files, and writes values as files and variables
  'apps/cli @muster/calls/balancer', // says which instances the SDK would call, and why
  'apps/cli @muster/calls/router',
]);

test('imports follow the arrows of docs/internals/architecture.md', () => {
  const wrong: string[] = [];
  const used = new Set<string>();
  for (const { path, imports } of sources) {
    const own = workspace(path);
    if (!own || isTest(path)) continue;
    const allowed = ARROWS[own];
    assert.ok(allowed, `${own} has no row in the table of arrows`);
    for (const { from, typeOnly, names } of imports) {
      const target = /^@muster\/([^/]+)/.exec(from)?.[1];
      if (!target || `packages/${target}` === own || allowed.values.includes(target)) continue;
      if (typeOnly && allowed.types.includes(target)) continue;
      const whole = `${own} ${from}`;
      const needed = EXCEPTIONS.has(whole) ? [whole] : names.map((name) => `${own} ${target}:${name}`);
      for (const exception of needed) used.add(exception);
      if (needed.length > 0 && needed.every((exception) => EXCEPTIONS.has(exception))) continue;
      wrong.push(`${path} imports ${from}${typeOnly ? ' (types)' : ''}`);
    }
  }
  assert.deepEqual(wrong, []);
  assert.deepEqual(
    [...EXCEPTIONS].filter((exception) => !used.has(exception)),
    [],
    'no import needs these exceptions',
  );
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

type Edge = readonly [from: string, to: string];

/** The imports of product files within their packages. */
const fileEdges: readonly Edge[] = product.flatMap(({ path, imports }) =>
  imports
    .filter(({ from }) => from.startsWith('.'))
    .map(({ from }): Edge => [path, join(dirname(path), from)]),
);

/** Returns the strongly connected components that have several nodes. */
function findCycles(edges: readonly Edge[]): string[][] {
  const outgoing = Map.groupBy(edges, ([from]) => from);
  const reachedFrom = new Map<string, Set<string>>();
  for (const node of outgoing.keys()) {
    // Iterating over a set also visits what is added meanwhile.
    const reached = new Set([node]);
    for (const next of reached) for (const [, to] of outgoing.get(next) ?? []) reached.add(to);
    reachedFrom.set(node, reached);
  }

  return [...reachedFrom].flatMap(([node, reached]) => {
    const component = [...reached].filter((other) => reachedFrom.get(other)?.has(node)).sort();
    return component.length > 1 && component[0] === node ? [component] : [];
  });
}

test('a cycle is found once, without what only leads into it or out of it', () => {
  const edges = ['ab', 'bc', 'cd', 'db', 'de', 'ee'].map((pair): Edge => [pair.charAt(0), pair.charAt(1)]);
  assert.deepEqual(findCycles(edges), [['b', 'c', 'd']]);
});

test('the folders of a package do not import each other in a cycle, not even for types', () => {
  assert.deepEqual(findCycles(fileEdges.map(([from, to]) => [dirname(from), dirname(to)])), []);
});

test('no files import each other in a cycle, not even for types', () => {
  assert.deepEqual(findCycles(fileEdges), []);
});
