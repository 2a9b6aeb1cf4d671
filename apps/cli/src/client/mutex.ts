/**
 * The queue of a lock or an election, run by the client as in etcdctl
 * (docs/internals/etcd-behaviour.md#211-lock-and-election). The members' own `Lock` and `Campaign` give up the
 * position, possibly much later, when the call to them breaks. Here every step can be repeated at any member, so the
 * position lasts as long as the lease.
 */
import { concatBytes, prefixEnd, utf8 } from '@muster/base';
import { formatEpoch, ifAbsent } from '@muster/contract';
import type { KeyValue, RangeRequest, RequestOp, ResponseHeader, TxnResult } from '@muster/kv';
import { Failure } from '../process/failure.ts';
import { pause } from '../process/pause.ts';
import type { EtcdClient } from './connect.ts';
import { openSession, persistently, type Session } from './session.ts';
import { watchMessages } from './watch-iterator.ts';

/** The pause after a watch was canceled, or after a holder could not read its key. */
const LOOK_AGAIN_MS = 500;

type Wanted = { readonly name: Uint8Array; readonly value: Uint8Array; readonly ttlSeconds: number };
/** The holder's key, and the header of the read that showed it to be first. */
export type Won = { readonly kv: KeyValue; readonly header: ResponseHeader };
/** A key, and the header of a response at which it existed. */
export type Written = {
  readonly kv: Pick<KeyValue, 'key' | 'createRevision'>;
  readonly header: ResponseHeader;
};

/** Waits to be first under a new session, which the caller must close. The session is lost if the key is deleted. */
export async function acquire(
  client: EtcdClient,
  { name, value, ttlSeconds }: Wanted,
  signal: AbortSignal,
): Promise<{ readonly session: Session; readonly won: Won }> {
  const session = await openSession(client, ttlSeconds, signal);
  try {
    const prefix = concatBytes(name, utf8('/'));
    const kv = await enter(client, session, concatBytes(prefix, utf8(session.lease.toString(16))), value);
    const won = { kv, header: await waitUntilFirst(client, session, prefix, kv) };
    // A restore can bring back a former holder.
    void guard(client, session, won, olderThan(kv, prefix));
    return { session, won };
  } catch (error) {
    await session.close();
    throw session.lost ? new Failure('session expired') : error;
  }
}

function getFirstKv({ responses }: TxnResult, index: number): KeyValue | undefined {
  const response = responses.at(index);
  return response?.type === 'range' ? response.range.kvs[0] : undefined;
}

async function enter(client: EtcdClient, session: Session, key: Uint8Array, value: Uint8Array) {
  const put: RequestOp = { type: 'put', put: { key, value, lease: session.lease } };
  const read: RequestOp = { type: 'range', range: { key } };
  const request = { compare: [ifAbsent(key)], success: [put, read], failure: [read] };
  const { ended } = session;
  return getFirstKv(
    await persistently(() => client.api.txn(request, client.options(ended)), ended),
    -1,
  ) as KeyValue;
}

/** Reads the key that is next ahead in the queue. */
function olderThan(own: KeyValue, prefix: Uint8Array): RangeRequest {
  return {
    key: prefix,
    rangeEnd: prefixEnd(prefix),
    maxCreateRevision: own.createRevision - 1,
    sortTarget: 'create',
    sortOrder: 'descend',
    limit: 1,
    keysOnly: true,
  };
}

/** Waits until no older key is left under the prefix. */
async function waitUntilFirst(client: EtcdClient, session: Session, prefix: Uint8Array, own: KeyValue) {
  const { ended } = session;
  const older: RequestOp = { type: 'range', range: olderThan(own, prefix) };
  const itself: RequestOp = { type: 'range', range: { key: own.key, keysOnly: true } };
  const request = { compare: [], success: [itself, older], failure: [] };
  for (;;) {
    const result = await persistently(() => client.api.txn(request, client.options(ended)), ended);
    if (getFirstKv(result, 0)?.createRevision !== own.createRevision) session.lose();
    ended.throwIfAborted();
    const ahead = getFirstKv(result, 1);
    if (ahead === undefined) return result.header;
    await isDeleted(client, ahead.key, result.header, ended);
  }
}

/** Loses the session when its key is gone, or when the read `ahead` finds one. In a queue, another holds from then on. */
export async function guard(
  client: EtcdClient,
  session: Session,
  { kv, header }: Written,
  ahead?: RangeRequest,
): Promise<void> {
  const { released } = session;
  const read = (range: RangeRequest) => client.api.range(range, client.options(released));
  for (let seen: ResponseHeader | undefined = header; !released.aborted; ) {
    try {
      if (seen && (await isDeleted(client, kv.key, seen, released))) return session.lose();
      // The store may have been replaced, so the next watch must wait for a read that succeeds.
      seen = undefined;
      const now = await read({ key: kv.key, keysOnly: true });
      if (now.kvs[0]?.createRevision !== kv.createRevision) return session.lose();
      if (ahead && (await read(ahead)).kvs.length > 0) return session.lose();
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
