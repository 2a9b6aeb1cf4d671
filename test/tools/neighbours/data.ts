/** What scenarios find in the store. Each kind of data has its own keys, so that scenarios can share members. */
import { prefixEnd, utf8 } from '@muster/base';
import { base64 } from '../../support/etcd-json.ts';
import { type Neighbour, v3 } from './client.ts';

const PUTS_PER_TXN = 100;
const TXNS_IN_FLIGHT = 4;
const CALLS_IN_FLIGHT = 64;

/** The amounts in which the two forms differ. */
export type Size = {
  /** This many keys are read, deleted or held by one lease. */
  readonly keys: number;
  readonly leases: number;
  /** The leases that expire together live this long. */
  readonly leaseSeconds: number;
  readonly revisions: number;
  readonly instances: number;
  readonly polls: number;
  /** The large values amount to this many megabytes. */
  readonly megabytes: number;
};

export const FULL: Size = {
  keys: 100_000,
  leases: 50_000,
  leaseSeconds: 60,
  revisions: 100_000,
  instances: 20_000,
  polls: 5000,
  megabytes: 200,
};
export const SHORT: Size = {
  keys: 50_000,
  leases: 3000,
  leaseSeconds: 2,
  revisions: 3000,
  instances: 10_000,
  polls: 500,
  megabytes: 15,
};

/** Writes one kind of data. Rejects if the member refuses any of it. */
export type Data = (client: Neighbour, size: Size) => Promise<unknown>;

type Range = { readonly key: string; readonly range_end: string };

export function under(prefix: string): Range {
  return { key: base64(prefix), range_end: base64(prefixEnd(utf8(prefix))) };
}

/** Returns the range of the first `count` keys that `fill` has written under `prefix`. */
export function firstKeys(prefix: string, count: number): Range {
  return { key: base64(prefix), range_end: base64(keyAt(prefix, count)) };
}

export function valueOfSize(bytes: number): string {
  return Buffer.alloc(bytes, 'v').toString('base64');
}

export function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

function keyAt(prefix: string, index: number): string {
  return prefix + String(index).padStart(8, '0');
}

async function inParallel(
  count: number,
  inFlight: number,
  work: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  await Promise.all(
    times(inFlight, async () => {
      while (next < count) await work(next++);
    }),
  );
}

function putAll(client: Neighbour, count: number, put: (index: number) => object): Promise<void> {
  return inParallel(Math.ceil(count / PUTS_PER_TXN), TXNS_IN_FLIGHT, (txn) => {
    const first = txn * PUTS_PER_TXN;
    const success = times(Math.min(PUTS_PER_TXN, count - first), (i) => ({ request_put: put(first + i) }));
    return client.sendSlow(v3('kv/txn', { success }));
  });
}

/** Writes `count` numbered keys under `prefix`, with values of `bytes`. */
export function fill(
  client: Neighbour,
  prefix: string,
  count: number,
  bytes = 100,
  lease?: number,
): Promise<void> {
  const value = valueOfSize(bytes);
  return putAll(client, count, (i) => ({ key: base64(keyAt(prefix, i)), value, lease }));
}

export async function revisionOf(client: Neighbour): Promise<number> {
  const { header } = await client.ask<{ header: { revision: string } }>(
    v3('kv/range', { key: base64('none') }),
  );
  return Number(header.revision);
}

function grantAll(client: Neighbour, firstId: number, count: number, seconds: number): Promise<void> {
  return inParallel(count, CALLS_IN_FLIGHT, (i) =>
    client.send(v3('lease/grant', { ID: firstId + i, TTL: seconds })),
  );
}

/** The lease that holds all of `manyKeys`. */
export const LARGE_LEASE = 1;
export const FIRST_LASTING_LEASE = 1_000_000;
const LASTING_SECONDS = 6000;

export const manyKeys: Data = async (client, { keys }) => {
  await grantAll(client, LARGE_LEASE, 1, LASTING_SECONDS);
  await fill(client, 'k/', keys, 100, LARGE_LEASE);
};

export const largeValues: Data = (client, { megabytes }) => fill(client, 'large/', megabytes * 100, 10_000);

export const manyValues: Data = (client, { megabytes }) => fill(client, 'm/', megabytes * 1000, 1000);

export const history: Data = (client, { revisions }) => {
  const value = valueOfSize(100);
  return inParallel(revisions, CALLS_IN_FLIGHT, (i) =>
    client.send(v3('kv/put', { key: base64(`h/${i % 500}`), value })),
  );
};

export const services: Data = (client, { instances }) => {
  const instance = {
    address: '10.0.0.1',
    port: 80,
    status: 'up',
    health: 'passing',
    zone: 'a',
    version: '1.2.3',
  };
  const value = base64(
    JSON.stringify({ ...instance, tags: ['x', 'y'], metadata: { team: 'orders' }, ttl: 15 }),
  );
  return putAll(client, instances, (i) => ({
    key: base64(`/muster/default/services/s${i % 200}/i${i}`),
    value,
  }));
};

export const lastingLeases: Data = (client, { leases }) =>
  grantAll(client, FIRST_LASTING_LEASE, leases, LASTING_SECONDS);

/** Grants leases that nobody renews, each with one key under `expiring/`. */
export const expiringLeases: Data = (client, { leases, leaseSeconds }) =>
  inParallel(leases, CALLS_IN_FLIGHT, async (i) => {
    const { ID } = await client.ask<{ ID: string }>(v3('lease/grant', { TTL: leaseSeconds }));
    // On a slow machine the lease may have expired already.
    await client.send(v3('kv/put', { key: base64(`expiring/${i}`), lease: ID })).catch(() => {});
  });

export const ROOT = { name: 'root', password: 'secret' };

/** Turns authentication on, after which only a scenario that logs in can follow. */
export const users: Data = async (client) => {
  await client.send(v3('auth/user/add', ROOT));
  await client.send(v3('auth/role/add', { name: 'root' }));
  await client.send(v3('auth/user/grant', { user: 'root', role: 'root' }));
  await client.send(v3('auth/enable', {}));
};
