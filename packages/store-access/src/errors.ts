/** Turns the store's terse refusals into errors that say what to do. */
import { KvError, NO_SPACE_REMEDY } from '@muster/contract';
import type { WatchResponse } from '@muster/kv';

const LOST_LEADER = 'this member is cut off from the cluster';
const DENIED =
  'the roles of this user do not cover all keys of the request: ask root to grant the permission';
const REMEDY = 'try another member, or read local state with consistency=serializable';

/** Converts the cancellation of a watch that began in `epoch` into an error. */
export function toCancelError(
  { compactRevision, reason, detail, header }: WatchResponse & { type: 'canceled' },
  epoch: string,
): KvError {
  // A member gives NO_LEADER as the reason, because etcd's clients resume after that.
  if (header.epoch !== undefined && header.epoch !== epoch) return new KvError('FOREIGN_EPOCH');
  if (compactRevision > 0) {
    return new KvError('COMPACTED', {
      detail: `history before revision ${compactRevision} is compacted: read again from the beginning`,
      extra: { compactRevision },
    });
  }
  const known = KvError.fromText(reason);
  if (known && detail !== undefined) return new KvError(known.code, { detail });
  return known ? withAdvice(known) : new KvError('WATCH_CANCELED', { detail: reason });
}

/** Adds advice to NO_LEADER, and to a PERMISSION_DENIED or NO_SPACE that has no detail. */
export function withAdvice(error: KvError): KvError {
  if (error.code === 'PERMISSION_DENIED' && error.detail === undefined)
    return new KvError('PERMISSION_DENIED', { detail: DENIED });
  if (error.code === 'NO_SPACE' && error.detail === undefined)
    return new KvError('NO_SPACE', { detail: `${error.message}: ${NO_SPACE_REMEDY}` });
  if (error.code !== 'NO_LEADER' || error.detail?.endsWith(REMEDY)) return error;
  return new KvError('NO_LEADER', { detail: `${error.detail ?? LOST_LEADER}: ${REMEDY}` });
}
