/**
 * The queue of a lock or an election, run by the client as in etcdctl
 * (docs/internals/etcd-behaviour.md#locks-and-elections). The members' own `Lock` and `Campaign` give up the
 * position, possibly much later, when the call to them breaks. Here every step can be repeated at any member, so the
 * position lasts as long as the lease.
 */
import { formatEpoch, KvError } from '@muster/contract';
import type { KeyValue, RangeRequest, ResponseHeader, TxnRequest } from '@muster/kv';
import { LockQueues, lastBefore } from '@muster/kv/wait-queue';
import { CommandFailure } from '../process/failure.ts';
import { pause } from '../process/pause.ts';
import type { EtcdClient } from './connect.ts';
import { type HeldLease, mayPass, openSession, persistently } from './session.ts';
import { watchMessages } from './watch-iterator.ts';

/** The pause after a watch was canceled, or after a holder could not read its key. */
const LOOK_AGAIN_MS = 500;

type LockRequest = { readonly name: Uint8Array; readonly value: Uint8Array; readonly ttlSeconds: number };
/** The holder's key, and the header of the read that showed it to be first. */
export type Won = { readonly kv: KeyValue; readonly header: ResponseHeader };
/** A key, and the header of a response at which it existed. */
type WrittenKey = {
  readonly kv: Pick<KeyValue, 'key' | 'createRevision'>;
  readonly header: ResponseHeader;
};

/** Waits to be first under a new session, which the caller must close. The session is lost if the key is deleted. */
export async function acquire(
  client: EtcdClient,
  { name, value, ttlSeconds }: LockRequest,
  signal: AbortSignal,
): Promise<{ readonly session: HeldLease; readonly won: Won }> {
  const session = await openSession(client, ttlSeconds, signal);
  const { lease, ended } = session;
  const txn = (request: TxnRequest) =>
    persistently(() => client.api.txn(request, client.options(ended)), ended);
  const queue = new LockQueues({ ...client.api, txn }, undefined);
  try {
    const entry = await queue.enter({ name, value, lease }, {});
    const { key, createRevision, prefix } = entry;
    const kv = { key, value, lease, createRevision, modRevision: createRevision, version: 1 };
    // After a restore, the next read shows whether the key is still there.
    const repeats = (error: unknown) => mayPass(error) || KvError.from(error).code === 'FOREIGN_EPOCH';
    const wait = () => queue.waitUntilFirst(entry, { signal: ended, requireLeader: true });
    const won = { kv, header: await persistently(wait, ended, Infinity, repeats) };
    // A restore can bring back a former holder.
    void guard(client, session, won, lastBefore(prefix, createRevision));
    return { session, won };
  } catch (error) {
    if (KvError.from(error).code === 'SESSION_EXPIRED') session.lose();
    await session.close();
    throw session.lost ? new CommandFailure('session expired') : error;
  }
}

/** Loses the session when its key is gone, or when the read `ahead` finds one. In a queue, another holds from then on. */
async function guard(
  client: EtcdClient,
  session: HeldLease,
  { kv, header }: WrittenKey,
  ahead: RangeRequest,
): Promise<void> {
  const { released } = session;
  const read = (range: RangeRequest) => client.api.range(range, client.options(released));
  for (let seen: ResponseHeader | undefined = header; !released.aborted;) {
    try {
      if (seen && (await isDeleted(client, kv.key, seen, released))) return session.lose();
      // The store may have been replaced, so the next watch must wait for a read that succeeds.
      seen = undefined;
      const now = await read({ key: kv.key, keysOnly: true });
      if (now.kvs[0]?.createRevision !== kv.createRevision) return session.lose();
      if ((await read(ahead)).kvs.length > 0) return session.lose();
      seen = now.header;
    } catch {
      // A key that cannot be read is still held for as long as the lease is renewed.
      await pause(LOOK_AGAIN_MS, released);
    }
  }
}

/** Waits for the key's deletion after the read with that header. False if the watch ends first, so that nothing is known. */
async function isDeleted(client: EtcdClient, key: Uint8Array, after: ResponseHeader, signal: AbortSignal) {
  const request = { key, startRevision: (after.revision ?? 0) + 1, filters: ['noput'] } as const;
  for await (const message of watchMessages(client.api, request, signal, { requireLeader: true })) {
    if (message.type === 'created' && formatEpoch(message.header) !== formatEpoch(after)) break;
    if (message.type === 'events' && message.batch.events.length > 0) return true;
  }
  await pause(LOOK_AGAIN_MS, signal);
  return false;
}
