/** In each scenario one client does something ordinary too much, or simply asks for a lot. */
import { base64 } from '../../support/etcd-json.ts';
import { type Call, type Neighbour, v3 } from './client.ts';
import {
  type Data,
  expiringLeases,
  FIRST_LASTING_LEASE,
  fill,
  firstKeys,
  history,
  LARGE_LEASE,
  largeValues,
  lastingLeases,
  manyKeys,
  manyValues,
  ROOT,
  revisionOf,
  type Size,
  services,
  times,
  under,
  users,
  valueOfSize,
} from './data.ts';

export type Scenario = {
  readonly name: string;
  /** The scenario only reads this data, which is therefore written once for all that share a cluster. */
  readonly needs?: Data;
  /** The scenario uses this data up, which is therefore written before each run. */
  readonly consumes?: Data;
  /** The scenario calls `/v1`, which etcd does not have. */
  readonly onlyMuster?: true;
  /** Makes the trouble, and has the client marked as served on the way. It may go on until the client leaves. */
  readonly run: (client: Neighbour, size: Size) => Promise<unknown>;
};

const KEYS = under('k/');
const LAST_BY_VALUE = { ...firstKeys('k/', 20_000), sort_order: 'DESCEND', sort_target: 'VALUE', limit: 1 };
const FROM_THE_START = { ...under('h/'), start_revision: 2 };

/** Returns a run in which `clients` repeat one call. The call is made when it is needed, because some are megabytes. */
function repeating(clients: number, call: () => Call, pauseMs = 0): Scenario['run'] {
  return (client) => client.repeat(clients, call(), pauseMs);
}

const get = (path: string) => (): Call => ({ path });
const range = (request: object) => () => v3('kv/range', request);
const txn = (success: readonly object[]) => () => v3('kv/txn', { success });
const ranges = (count: number, request: object) => times(count, () => ({ request_range: request }));
const put = (key: string, bytes: number) => ({ key: base64(key), value: valueOfSize(bytes) });

const READS: readonly Scenario[] = [
  { name: 'range-all-100k', needs: manyKeys, run: repeating(1, range(KEYS)) },
  {
    name: 'count-only-20-clients',
    needs: manyKeys,
    run: repeating(20, range({ ...KEYS, count_only: true })),
  },
  {
    name: 'v3-sort-by-value',
    needs: manyKeys,
    run: repeating(1, range({ ...KEYS, sort_target: 'VALUE', sort_order: 'ASCEND', limit: 10 })),
  },
  {
    name: 'v3-min-mod',
    needs: manyKeys,
    run: repeating(4, range({ ...KEYS, min_mod_revision: 999_999_999 })),
  },
  {
    name: 'range-old-revision',
    needs: manyKeys,
    async run(client) {
      // Half of the transactions that wrote the keys come after this revision, if no other data was written since.
      const revision = Math.ceil((await revisionOf(client)) / 2);
      await client.repeat(1, v3('kv/range', { ...KEYS, revision, count_only: true }));
    },
  },
  {
    name: 'txn-128-counts',
    needs: manyKeys,
    run: repeating(1, txn(ranges(128, { ...firstKeys('k/', 20_000), count_only: true }))),
  },
  { name: 'txn-128-sorted-ranges', needs: manyKeys, run: slowTxn(ranges(128, LAST_BY_VALUE)) },
  { name: 'txn-128-full-ranges', needs: manyKeys, run: slowTxn(ranges(128, firstKeys('k/', 5000))) },
  {
    name: 'txn-128-ranges-and-a-put',
    needs: manyKeys,
    run: slowTxn([{ request_put: put('x', 1) }, ...ranges(127, LAST_BY_VALUE)]),
  },
  {
    name: 'v1-sort-by-value',
    needs: manyKeys,
    onlyMuster: true,
    run: repeating(1, get('/v1/kv?prefix=k/&sort=value&limit=10')),
  },
  {
    name: 'v1-pages-10-clients',
    needs: manyKeys,
    onlyMuster: true,
    run: repeating(10, get('/v1/kv?prefix=k/&limit=1000')),
  },
  {
    name: 'v1-delimiter',
    needs: manyKeys,
    onlyMuster: true,
    run: repeating(4, get('/v1/kv?prefix=k/0&delimiter=0')),
  },
  {
    name: 'v1-min-mod',
    needs: manyKeys,
    onlyMuster: true,
    run: repeating(4, get('/v1/kv?prefix=k/&minModRevision=999999999')),
  },
  { name: 'services-50-pollers', needs: services, onlyMuster: true, run: repeating(50, get('/v1/services')) },
  {
    name: 'services-5-pollers-each-second',
    needs: services,
    onlyMuster: true,
    run: repeating(5, get('/v1/services'), 1000),
  },
  {
    name: 'slow-readers-v1-500',
    needs: largeValues,
    onlyMuster: true,
    async run(client) {
      for (let i = 0; i < 500; i++) {
        client.getUnread('/v1/kv?prefix=large/');
        await client.pause(20);
      }
    },
  },
];

/** A transaction over 128 long ranges takes many seconds, so the same one over ten keys shows that it is accepted. */
function slowTxn(success: readonly object[]): Scenario['run'] {
  const few = (op: object) =>
    'request_range' in op
      ? { request_range: { ...(op.request_range as object), ...firstKeys('k/', 10) } }
      : op;
  return async (client) => {
    await client.send(v3('kv/txn', { success: success.map(few) }));
    client.markServed();
    await client.repeat(1, v3('kv/txn', { success }));
  };
}

async function untilGone(client: Neighbour, prefix: string): Promise<void> {
  const count = v3('kv/range', { ...under(prefix), count_only: true, serializable: true });
  while ((await client.ask<{ count?: string }>(count)).count !== undefined) await client.pause(200);
  client.markServed();
}

const WATCHES: readonly Scenario[] = [
  {
    name: 'long-polls-5000',
    onlyMuster: true,
    async run(client, { polls }) {
      const change = v3('kv/put', put('polled', 1));
      await client.send(change);
      const poll = async () => {
        const { headers } = await client.send({ path: '/v1/kv/polled' });
        const since = encodeURIComponent(String(headers['x-store-cursor']));
        await client.send({ path: `/v1/kv/polled?wait=60s&since=${since}` });
      };
      const write = async () => {
        for (;;)
          await client.send(change).then(
            () => client.pause(5),
            () => client.pause(5),
          );
      };
      // The first round opens all connections.
      const firstRound = Promise.allSettled(times(polls, poll));
      await Promise.all([write(), firstRound.then(() => client.repeat(polls, poll))]);
    },
  },
  {
    name: 'watch-2000-prevkv',
    async run(client) {
      await client.watchMany(
        times(2000, (i) => ({ key: base64(`w/a${i}`), range_end: base64('w/z'), prev_kv: true })),
      );
      await client.repeat(1, v3('kv/put', put('w/p', 1000)), 20);
    },
  },
  {
    name: 'watch-2000-same',
    async run(client) {
      await Promise.all(
        times(20, () => client.watchMany(times(100, () => ({ ...under('w/'), prev_kv: true })))),
      );
      await client.repeat(1, v3('kv/put', put('w/p', 1000)), 20);
    },
  },
  {
    name: 'big-values-with-1000-watches',
    async run(client) {
      await Promise.all(times(10, () => client.watchMany(times(100, () => under('big/')))));
      await client.repeat(1, v3('kv/put', put('big/0', 1_000_000)), 1000);
    },
  },
  {
    name: 'watch-old-20',
    needs: history,
    run: (client) => Promise.all(times(20, () => client.watch(FROM_THE_START, () => client.markServed()))),
  },
  {
    name: 'watch-old-quiet-key-200',
    needs: history,
    async run(client) {
      await Promise.all(times(200, (i) => client.watch({ key: base64(`quiet/${i}`), start_revision: 2 })));
      client.markServed();
    },
  },
  {
    name: 'watch-old-again',
    needs: history,
    run: (client) =>
      client.repeat(10, async () => {
        const stream = await client.watch(FROM_THE_START);
        await client.pause(100);
        stream.destroy();
      }),
  },
];

const DOOMED_LEASE = 2;
const doomedKeys: Data = (client, { keys }) => fill(client, 'doomed/', keys);
const doomedLease: Data = async (client, { keys }) => {
  await client.send(v3('lease/grant', { ID: DOOMED_LEASE, TTL: 6000 }));
  await fill(client, 'doomed/', keys, 100, DOOMED_LEASE);
};

const WRITES: readonly Scenario[] = [
  {
    name: 'delete-100k-keys',
    consumes: doomedKeys,
    async run(client) {
      await client.sendSlow(v3('kv/deleterange', under('doomed/')));
      await untilGone(client, 'doomed/');
    },
  },
  {
    name: 'revoke-100k-watched-keys',
    consumes: doomedLease,
    async run(client) {
      await client.watch({ ...under('doomed/'), prev_kv: true }, () => client.markServed());
      await client.sendSlow(v3('lease/revoke', { ID: DOOMED_LEASE }));
    },
  },
  {
    name: 'range-compares-25-writers',
    needs: manyKeys,
    run: repeating(25, () =>
      v3('kv/txn', {
        compare: [{ ...firstKeys('k/', 20_000), target: 'VERSION', result: 'GREATER', version: 0 }],
        success: [{ request_put: put('compared', 1) }],
      }),
    ),
  },
  {
    name: 'big-values-20-writers',
    run(client) {
      const calls = times(20, (i) => v3('kv/put', put(`big/${i}`, 1_500_000)));
      return client.repeat(20, (i) => client.send(calls[i] as Call));
    },
  },
  {
    name: 'txn-128-puts-20-writers',
    run(client) {
      const calls = times(20, (i) =>
        v3('kv/txn', { success: times(128, (k) => ({ request_put: put(`t/${i}/${k}`, 8000) })) }),
      );
      return client.repeat(20, (i) => client.send(calls[i] as Call));
    },
  },
];

const LEASES: readonly Scenario[] = [
  {
    name: 'lease-ttl-with-100k-keys',
    needs: manyKeys,
    run: repeating(2, () => v3('lease/timetolive', { ID: LARGE_LEASE, keys: true })),
  },
  {
    name: 'lease-keepalive-50000',
    needs: lastingLeases,
    async run(client, { leases }) {
      const stream = await client.stream('/v3/lease/keepalive', () => client.markServed());
      const renew = (i: number) =>
        new Promise((sent) => stream.send(`{"ID":"${FIRST_LASTING_LEASE + i}"}`, sent));
      for (;;) {
        await Promise.all(times(leases, renew));
        await client.pause(200);
      }
    },
  },
  {
    name: 'lease-expire-50000',
    consumes: expiringLeases,
    run: (client) => untilGone(client, 'expiring/'),
  },
];

/** Returns a call whose body the member has to read before it can answer with `status`. */
function odd(path: string, status: number, body: () => string): () => Call {
  return () => ({ path, status, body: Buffer.from(body()) });
}

function nestedTxn(depth: number): object {
  if (depth === 0) return { success: [{ request_range: { key: base64('k/1') } }] };
  const inner = nestedTxn(depth - 1);
  return { success: times(20, () => ({ request_txn: inner })) };
}

const ODD_BODIES: readonly Scenario[] = [
  {
    name: 'deep-json',
    run: repeating(
      4,
      odd('/v3/kv/txn', 400, () => `{"success":${'['.repeat(1_500_000)}${']'.repeat(1_500_000)}}`),
    ),
  },
  {
    name: 'wide-unknown-json',
    run: repeating(
      4,
      odd('/v3/kv/range', 400, () => `{${times(200_000, (i) => `"u${i}":1`).join(',')}}`),
    ),
  },
  {
    name: 'v1-wide-json',
    onlyMuster: true,
    run: repeating(
      4,
      odd('/v1/txn', 400, () => `{"operations":[${'{},'.repeat(1_000_000)}{}]}`),
    ),
  },
  { name: 'nested-txn', run: repeating(4, () => v3('kv/txn', nestedTxn(3))) },
];

const OPERATIONS: readonly Scenario[] = [
  { name: 'metrics-20-scrapers', needs: manyKeys, run: repeating(20, get('/metrics')) },
  { name: 'openapi-20-clients', onlyMuster: true, run: repeating(20, get('/openapi.json')) },
  { name: 'health-50-clients', run: repeating(50, get('/health')) },
  {
    name: 'new-connections',
    run: repeating(100, () => ({ path: '/version', headers: { connection: 'close' } })),
  },
  { name: 'snapshots-5', needs: manyValues, run: repeating(5, () => v3('maintenance/snapshot', {})) },
  { name: 'hashkv-5', needs: manyValues, run: repeating(5, () => v3('maintenance/hash', {})) },
  { name: 'logins-50', needs: users, run: repeating(50, () => v3('auth/authenticate', ROOT)) },
];

/** The scenarios in an order in which they can share members. */
export const SCENARIOS: readonly Scenario[] = [
  ...READS,
  ...WATCHES,
  ...LEASES,
  ...ODD_BODIES,
  ...WRITES,
  ...OPERATIONS,
];
