/** A command loads only what it runs. Loading is most of a short command's time, and unlike time it can be counted exactly. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { listLoaded } from '../../support/loaded.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { findPrograms } from '../../tools/bench/bundled.ts';

type Budget = {
  readonly filesMax: number;
  readonly kilobytesMax: number;
  /** Parts of the paths of sources that no loaded chunk may hold. */
  readonly sources: readonly string[];
  /** The modules of Node that must stay unloaded. */
  readonly builtins: readonly string[];
};

const NODES_UNDICI = 'internal/deps/undici/undici';
const FOR_OTHERS = ['yaml', 'ws', 'hono', 'protobufjs', 'undici/lib/mock'].map(
  (name) => `/node_modules/${name}/`,
);
const OF_SERVERS = [...FOR_OTHERS, 'apps/server/src/config/flags', 'packages/member/', 'packages/registry/'];
const OF_CTL = 'apps/cli/src/commands/root.ts';
const GRPC = ['/@grpc/', '/@bufbuild/'];
const NEVER = [NODES_UNDICI, 'child_process', 'worker_threads'];
const OF_SOCKETS = '/undici/lib/web/websocket/';

const OVER_HTTP: Budget = {
  filesMax: 32,
  kilobytesMax: 1300,
  sources: [...OF_SERVERS, ...GRPC, '/node_modules/semver/', OF_SOCKETS],
  builtins: [...NEVER, 'crypto', 'tls', 'http2', 'zlib'],
};

const BUDGETS: Readonly<Record<string, Budget>> = {
  '--version': {
    filesMax: 12,
    kilobytesMax: 200,
    sources: [...OF_SERVERS, ...GRPC, OF_CTL, '/undici/'],
    builtins: [...OVER_HTTP.builtins, 'http'],
  },
  'ctl get greeting': {
    filesMax: 28,
    kilobytesMax: 800,
    sources: [...OF_SERVERS, '/@grpc/', '/undici/', '/node_modules/semver/'],
    builtins: [...OVER_HTTP.builtins, 'http'],
  },
  'ctl service list': OVER_HTTP,
  'ctl config get orders': OVER_HTTP,
  'url orders': { ...OVER_HTTP, sources: [...OF_SERVERS, ...GRPC, OF_CTL, OF_SOCKETS] },
};

let cluster: MusterCluster;
let musterd: string;

before(async () => {
  musterd = join(await findPrograms(), 'musterd.js');
  cluster = await startMuster(1);
  const put = async (path: string, value: object) => {
    const request = {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(value),
    };
    const response = await fetch(cluster.endpoints[0] + path, {
      ...request,
      signal: AbortSignal.timeout(60_000),
    });
    assert.ok(response.ok, await response.text());
  };
  await put('/v1/services/orders/instances/a', { url: 'http://127.0.0.1:1', permanent: true });
  await put('/v1/configs/orders', { retries: 3 });
});
after(() => cluster?.close());

for (const [line, budget] of Object.entries(BUDGETS)) {
  test(`musterd ${line} loads only what it runs`, async () => {
    const env = { MUSTER_ENDPOINTS: cluster.endpoints.join() };
    const { files, builtins } = await listLoaded([musterd, ...line.split(' ')], env);
    const code = files.map((url) => readFileSync(new URL(url), 'utf8')).join('');
    // The bundler puts the path of each source before its code.
    const sources: readonly string[] = code.match(/^\/\/ \S+\.[cm]?[jt]s$/gm) ?? [];
    assert.ok(sources.some((path) => path.endsWith('apps/musterd/src/musterd.ts')));

    const isUnwanted = (path: string) => budget.sources.some((part) => path.includes(part));
    assert.deepEqual(sources.filter(isUnwanted), []);
    assert.deepEqual(
      builtins.filter((name) => budget.builtins.includes(name)),
      [],
    );
    assert.ok(files.length <= budget.filesMax, `${files.length} files`);
    assert.ok(code.length / 1000 <= budget.kilobytesMax, `${code.length / 1000} kB`);
  });
}
