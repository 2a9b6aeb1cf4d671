/** What is measured, in stages that each have a fresh cluster. */
import { PutRequestSchema, RangeRequestSchema } from '../../../packages/etcd/src/gen/rpc_pb.js';
import { debianProgram } from '../../support/debian.ts';
import { bulkLoad } from './bulk.ts';
import { fanOut } from './fan-out.ts';
import { grpcLoad } from './h2load.ts';
import { hugeStore } from './huge-store.ts';
import { leaderGaps } from './leader-gap.ts';
import { median } from './median.ts';
import { APPLICATION_ROWS, measureApplication } from './registry/application.ts';
import { DEPLOY_ROWS, deploy } from './registry/deploy.ts';
import { FLEET_ROWS, measureFleet, measureFleetRestart, measureLargeFleet } from './registry/fleet.ts';
import { LARGE_ROWS, largeRegistry, REQUEST_ROWS, requests } from './registry/requests.ts';
import { SUBSCRIBER_ROWS, subscribers } from './registry/subscribers.ts';
import { type Cluster, leaderOf, type Node, post, residentBytes, restartSeconds } from './servers.ts';
import { measureStoredRecords, STORED_RECORD_ROWS } from './stored-records.ts';
import type { WatchKind } from './watchers.ts';
import { measureWriteLatency, WRITE_LATENCY_ROWS } from './write-latency.ts';
import { load, type WrkOptions } from './wrk.ts';

export type Size = {
  /** How often a stage that is repeated runs. */
  readonly rounds: number;
  readonly seconds: number;
  /** Of the same load before what counts; 0 for none. */
  readonly warmUpSeconds: number;
  readonly connections: number;
  readonly threads: number;
  /** Keys that the load of wrk falls on. */
  readonly keys: number;
  readonly watches: number;
  /** Least number of values put under the watches; fast servers get more. */
  readonly events: number;
  readonly manyKeys: number;
  readonly hugeKeys: number;
  /** The huge store is read in pages of this many keys. */
  readonly pageKeys: number;
  readonly leaderKills: number;
  /** Each service has 100 instances. */
  readonly registry: Readonly<Record<'services' | 'manyServices' | 'seconds' | 'warmUpSeconds', number>>;
  /** The numbers of clients are multiples of 20, the instances of one service. */
  readonly fleet: Readonly<
    Record<
      'clients' | 'manyClients' | 'processes' | 'cpuShare' | 'ttlSeconds' | 'idleSeconds' | 'outageSeconds',
      number
    >
  >;
  /** The numbers of instances, and the installed checkout whose SDK is compared with this one. */
  readonly deploy: Readonly<Record<'small' | 'medium' | 'large', number>> & {
    readonly earlier?: string | undefined;
  };
  readonly subscribers: { readonly count: number; readonly changes: number };
};

export const FULL: Size = {
  rounds: 3,
  seconds: 5,
  warmUpSeconds: 2,
  connections: 64,
  threads: 1,
  keys: 100_000,
  watches: 1000,
  events: 200,
  manyKeys: 1_000_000,
  hugeKeys: 10_000_000,
  pageKeys: 10_000,
  leaderKills: 5,
  registry: { services: 200, manyServices: 2500, seconds: 3, warmUpSeconds: 1 },
  fleet: {
    clients: 2000,
    manyClients: 5000,
    processes: 4,
    cpuShare: 0.5,
    ttlSeconds: 15,
    idleSeconds: 10,
    outageSeconds: 5,
  },
  deploy: { small: 250, medium: 1000, large: 4000 },
  subscribers: { count: 5000, changes: 10 },
};

export const QUICK: Size = {
  rounds: 1,
  seconds: 1,
  warmUpSeconds: 0,
  connections: 8,
  threads: 1,
  keys: 200,
  watches: 10,
  events: 20,
  manyKeys: 2000,
  hugeKeys: 2000,
  pageKeys: 300,
  leaderKills: 1,
  registry: { services: 2, manyServices: 5, seconds: 1, warmUpSeconds: 0 },
  fleet: {
    clients: 100,
    manyClients: 120,
    processes: 2,
    cpuShare: 0.5,
    ttlSeconds: 6,
    idleSeconds: 3,
    outageSeconds: 1,
  },
  deploy: { small: 2, medium: 4, large: 8 },
  subscribers: { count: 20, changes: 1 },
};

const VALUE_BYTES = 256;
/** A fan-out that ends sooner than this is measured again with more events. */
const FAN_OUT_SECONDS = 4;
const ALL_KEYS = { key: 'AA==', range_end: 'AA==', count_only: true };
const COUNT_TIMEOUT_MS = 60_000;

/** One line of the table. `perSecond` and the like: see `unit`. */
export type Row = {
  readonly id: string;
  readonly title: string;
  readonly unit: '/s' | 'ms' | 'MB' | 's' | 'CPU-s per million' | '';
  /** Muster's figure must be `least` times etcd's at least, or `most` times at most, or below `limit` of the unit. */
  readonly target:
    | { readonly least: number }
    | { readonly most: number }
    | { readonly limit: number }
    | undefined;
  /** The row of Muster's own that the ratio refers to, instead of etcd. */
  readonly against?: string;
  /** The row that has Muster's figure for the ratio, if only etcd has one in this row. */
  readonly own?: string;
};

export type Figure = { readonly id: string; readonly value: number; readonly note?: string };

const rate = (id: string, title: string, least?: number): Row => ({
  id,
  title,
  unit: '/s',
  target: least === undefined ? undefined : { least },
});

const STORE_ROWS: readonly Row[] = [
  rate('put1', 'JSON put, one member, durable', 2.5),
  { id: 'put1.p99', title: '- p99', unit: 'ms', target: { most: 1 } },
  rate('range1', 'JSON linearizable range, one member', 6),
  { id: 'range1.p99', title: '- p99', unit: 'ms', target: undefined },
  rate('serializable1', 'JSON serializable range, one member', 6),
  rate('grpc.put', 'gRPC put, one member, durable', 1.5),
  rate('grpc.range', 'gRPC linearizable range, one member', 2),
  { id: 'grpc.range.cpu', title: '- CPU of the server', unit: 'CPU-s per million', target: { limit: 10 } },
  rate('http', 'Events delivered, watches as HTTP streams (/v3/watch)', 10),
  { id: 'http.cpu', title: '- CPU of the server', unit: 'CPU-s per million', target: undefined },
  rate('socket', 'Events delivered, watches as WebSockets (/v3/watch)', 10),
  { id: 'socket.cpu', title: '- CPU of the server', unit: 'CPU-s per million', target: undefined },
  rate('v1', 'Events delivered, watches as WebSockets (/v1/watch)'),
  { id: 'v1.cpu', title: '- CPU of the server', unit: 'CPU-s per million', target: undefined },
  rate('bulk', 'Bulk load, 100 puts a txn, 8 in flight, one member, puts', 1),
  { id: 'memory', title: 'Resident memory with a million keys', unit: 'MB', target: { most: 0.5 } },
  { id: 'memory.anonymous', title: '- without pages of files', unit: 'MB', target: undefined },
  { id: 'memory.restarted', title: '- after a restart', unit: 'MB', target: undefined },
  {
    id: 'restart',
    title: 'Restart with them, to the first linearizable read',
    unit: 's',
    target: { limit: 0.5 },
  },
  rate('put3', 'JSON put, three members', 2.5),
  ...WRITE_LATENCY_ROWS,
  { id: 'gap', title: "Time without writes after the leader's death", unit: 'ms', target: { limit: 200 } },
  ...STORED_RECORD_ROWS,
  { id: 'huge.start', title: 'Restart, to the first read', unit: 's', target: { limit: 1 } },
  { id: 'huge.paged', title: 'All keys in pages of 10,000', unit: 's', target: undefined },
  { id: 'huge.paged.first', title: '- the first page, which counts them', unit: 's', target: undefined },
  { id: 'huge.paged.wait', title: '- longest put beside the pages', unit: 'ms', target: { limit: 100 } },
  { id: 'huge.paged.memory', title: '- peak resident memory', unit: 'MB', target: { limit: 1000 } },
  { id: 'huge.paged.anonymous', title: '- without pages of files', unit: 'MB', target: { limit: 1000 } },
  { id: 'huge.whole', title: 'All keys in one response, until the refusal', unit: 's', target: undefined },
  { id: 'huge.whole.wait', title: '- longest put beside the range', unit: 'ms', target: { limit: 100 } },
  { id: 'huge.whole.anonymous', title: '- peak without pages of files', unit: 'MB', target: { limit: 1000 } },
];

export const ROWS: readonly Row[] = [
  ...REQUEST_ROWS,
  ...SUBSCRIBER_ROWS,
  ...LARGE_ROWS,
  ...FLEET_ROWS,
  ...DEPLOY_ROWS,
  ...APPLICATION_ROWS,
  ...STORE_ROWS,
];

export type Stage = {
  readonly name: string;
  readonly nodes: number;
  /** The stage runs for several rounds, and gives their medians. */
  readonly isRepeated?: boolean;
  run(cluster: Cluster, size: Size, wrk: string): Promise<Figure[]>;
};

export const STAGES: readonly Stage[] = [
  { name: 'requests', nodes: 1, isRepeated: true, run: requests },
  { name: 'large registry', nodes: 1, run: largeRegistry },
  { name: 'fleet', nodes: 3, isRepeated: true, run: measureFleet },
  { name: 'fleet restart', nodes: 3, run: measureFleetRestart },
  { name: 'large fleet', nodes: 3, run: measureLargeFleet },
  { name: 'deploy', nodes: 1, run: deploy },
  { name: 'application', nodes: 0, run: measureApplication },
  { name: 'subscribers', nodes: 1, run: subscribers },
  { name: 'put and range', nodes: 1, run: putAndRange },
  { name: 'gRPC', nodes: 1, run: grpc },
  { name: 'watch', nodes: 1, run: watch },
  { name: 'many keys', nodes: 1, run: manyKeys },
  { name: 'three nodes', nodes: 3, run: threeNodes },
  { name: 'write latency', nodes: 3, isRepeated: true, run: measureWriteLatency },
  { name: 'stored records', nodes: 1, run: measureStoredRecords },
  { name: 'huge store', nodes: 1, run: hugeStore },
];

function wrkOptions(node: Node, size: Size, wrk: string): Omit<WrkOptions, 'script' | 'args' | 'seconds'> {
  return { wrk, url: node.url, connections: size.connections, threads: size.threads };
}

/** Runs a load once to warm up, and then for what counts. */
async function warm<T>(size: Size, run: (seconds: number) => Promise<T>): Promise<T> {
  if (size.warmUpSeconds > 0) await run(size.warmUpSeconds);
  return run(size.seconds);
}

async function putAndRange(cluster: Cluster, size: Size, wrk: string): Promise<Figure[]> {
  const node = cluster.nodes[0] as Node;
  const common = wrkOptions(node, size, wrk);
  await bulkLoad(node.url, size.keys, VALUE_BYTES);
  const puts = { ...common, script: 'put' as const, args: [size.keys, VALUE_BYTES] };
  const put = await warm(size, (seconds) => load({ ...puts, seconds }));
  const linearizable = { ...common, script: 'range' as const, args: [size.keys, 'linearizable'] };
  const range = await warm(size, (seconds) => load({ ...linearizable, seconds }));
  const serializable = { ...common, script: 'range' as const, args: [size.keys, 'serializable'] };
  const local = await load({ ...serializable, seconds: size.seconds });
  return [
    { id: 'put1', value: put.perSecond },
    { id: 'put1.p99', value: put.p99Ms },
    { id: 'range1', value: range.perSecond },
    { id: 'range1.p99', value: range.p99Ms },
    { id: 'serializable1', value: local.perSecond },
  ];
}

/** A key over and over, by as many calls at a time as the JSON load has connections, 16 on each connection. */
async function grpc(cluster: Cluster, size: Size): Promise<Figure[]> {
  const h2load = debianProgram('h2load');
  if (h2load === undefined) throw new Error('h2load is not installed');
  const node = cluster.nodes[0] as Node;
  const key = Buffer.from('grpc');
  const common = { h2load, node, connections: Math.ceil(size.connections / 16), streams: 16 };
  const put = {
    ...common,
    path: '/etcdserverpb.KV/Put',
    schema: PutRequestSchema,
    request: { key, value: Buffer.alloc(VALUE_BYTES) },
  };
  const range = { ...common, path: '/etcdserverpb.KV/Range', schema: RangeRequestSchema, request: { key } };
  const puts = await warm(size, (seconds) => grpcLoad({ ...put, seconds }));
  const ranges = await warm(size, (seconds) => grpcLoad({ ...range, seconds }));
  return [
    { id: 'grpc.put', value: puts.perSecond },
    { id: 'grpc.range', value: ranges.perSecond },
    { id: 'grpc.range.cpu', value: ranges.cpuSecondsPerMillion },
  ];
}

async function watch(cluster: Cluster, size: Size): Promise<Figure[]> {
  const node = cluster.nodes[0] as Node;
  const kinds: WatchKind[] = cluster.program.hasV1 ? ['http', 'socket', 'v1'] : ['http', 'socket'];
  const figures: Figure[] = [];
  for (const kind of kinds) {
    const options = { kind, watches: size.watches, valueBytes: VALUE_BYTES };
    let result = await fanOut(node, { ...options, events: size.events });
    const events = Math.round((result.perSecond * FAN_OUT_SECONDS) / size.watches);
    if (size.events === FULL.events && events > size.events)
      result = await fanOut(node, { ...options, events });
    figures.push(
      { id: kind, value: result.perSecond },
      { id: `${kind}.cpu`, value: result.cpuSecondsPerMillion },
    );
  }
  return figures;
}

async function manyKeys(cluster: Cluster, size: Size): Promise<Figure[]> {
  const node = cluster.nodes[0] as Node;
  const bulk = await bulkLoad(node.url, size.manyKeys, VALUE_BYTES);
  const memory = residentBytes(node.pid);
  const restart = await restartSeconds(node);
  const restarted = residentBytes(node.pid);
  const { count } = (await post(node.url, '/v3/kv/range', ALL_KEYS, COUNT_TIMEOUT_MS)) as { count?: string };
  if (Number(count) !== size.manyKeys)
    throw new Error(`${count} keys after the restart, ${size.manyKeys} were put`);
  return [
    { id: 'bulk', value: bulk },
    { id: 'memory', value: memory.all / 1e6, note: `${size.manyKeys} keys` },
    { id: 'memory.anonymous', value: memory.anonymous / 1e6 },
    { id: 'memory.restarted', value: restarted.all / 1e6 },
    { id: 'restart', value: restart, note: `${size.manyKeys} keys` },
  ];
}

/** The load goes to the leader. */
async function threeNodes(cluster: Cluster, size: Size, wrk: string): Promise<Figure[]> {
  const leader = await leaderOf(cluster);
  const puts = { ...wrkOptions(leader, size, wrk), script: 'put' as const, args: [size.keys, VALUE_BYTES] };
  const put = await warm(size, (seconds) => load({ ...puts, seconds }));
  return [{ id: 'put3', value: put.perSecond }, ...(await measureLeaderGap(cluster, size))];
}

async function measureLeaderGap(cluster: Cluster, size: Size): Promise<Figure[]> {
  const gaps = await leaderGaps(cluster, size.leaderKills);
  return [{ id: 'gap', value: median(gaps), note: `tries: ${gaps.map((gap) => gap.toFixed(0)).join(', ')}` }];
}
