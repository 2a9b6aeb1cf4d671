/**
 * Lets a change end while the store is full. The alarm NOSPACE refuses every put and allows deletes, so each change is written with two
 * keys whose deletion stands for a transition: without `open` it is rolled back, and without `pending` it is done. All servers see
 * that as they see any write, also after a failover. The writer brings the record in line when there is room again.
 */
import { toSpan } from '@muster/base';
import { NO_SPACE_REMEDY } from '@muster/contract';
import type { RequestOp } from '@muster/kv';
import { type ChangeProgress, isOpen } from '../progress/progress.ts';
import { LIVE_PREFIX, putRecord, remove, toLiveKey } from './records.ts';

type Fuse = 'open' | 'pending';

const FUSES: readonly Fuse[] = ['open', 'pending'];
const REASON = `harm, an operator or the lack of room has ended it, as the servers' log tells, while ${NO_SPACE_REMEDY}`;

export const toFuseKey = (id: string, fuse: Fuse): Uint8Array => toLiveKey('fuses', `${id}/${fuse}`);

export const putFuses = (id: string): RequestOp[] => FUSES.map((fuse) => putRecord(toFuseKey(id, fuse), {}));

export const removeFuses = (id: string): RequestOp => remove(toSpan(`${LIVE_PREFIX}fuses/${id}/`));

/** Lists the fuses that stand for a transition. There are none for one that would let an open change go on. */
export function listFusesFor(before: ChangeProgress, after: ChangeProgress): Fuse[] {
  const isStopped = after.state === 'rolled-back' || after.state === 'refused';
  if (isOpen(before) && !isStopped) return [];

  return after.done ? [...FUSES] : ['open'];
}

/** Returns the progress that a record stands for. That is the record itself unless a missing fuse alters it. */
export function applyFuses(stored: ChangeProgress, hasFuse: (fuse: Fuse) => boolean): ChangeProgress {
  if (stored.done) return stored;

  const isStopped = isOpen(stored) && !hasFuse('open');
  const progress: ChangeProgress = isStopped ? { ...stored, state: 'rolled-back', reason: REASON } : stored;
  return isOpen(progress) || hasFuse('pending') ? progress : { ...progress, done: true };
}
