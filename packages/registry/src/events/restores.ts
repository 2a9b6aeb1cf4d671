/** Notices that a store has been restored: its events were recorded in another epoch. */
import { utf8, utf8Text } from '@muster/base';
import { ifModRevision } from '@muster/contract';
import type { KeyValue, RequestOp, TxnRequest } from '@muster/kv';
import { EPOCH_KEY } from './event-log.ts';
import { putNotes } from './notes.ts';

/** A restored store skips at least this many revisions. That is the only sign in a backup of a release that stored no epoch. */
const SKIPPED_REVISIONS = 1_000_000_000;
const RESTORED = 'restored';

/** What one read tells of a store and its events. */
export type Recorded = {
  readonly epoch: string;
  readonly revision: number;
  /** The key `CURSOR_KEY`. It is absent before the first event. */
  readonly cursor: KeyValue | undefined;
  /** The key `EPOCH_KEY`. */
  readonly epochMark: KeyValue | undefined;
};

export function putEpochMark(epoch: string, isRestored = false): RequestOp {
  return { type: 'put', put: { key: EPOCH_KEY, value: utf8(isRestored ? `${epoch} ${RESTORED}` : epoch) } };
}

/** Returns the transaction that marks the events with the store's epoch and notes a restore, or `undefined` if there is nothing to do. */
export function planEpochMark(
  { epoch, revision, cursor, epochMark }: Recorded,
  nowMs: number,
): TxnRequest | undefined {
  const [marked] = epochMark ? utf8Text(epochMark.value).split(' ') : [];
  if (!cursor || marked === epoch) return undefined;

  const isRestored = marked !== undefined || revision - cursor.modRevision >= SKIPPED_REVISIONS;
  const restore = { time: new Date(nowMs).toISOString(), type: 'restore' } as const;
  const notes = isRestored ? putNotes([[`restore/${epoch}/${revision}`, restore]]) : [];
  return {
    compare: [ifModRevision(EPOCH_KEY, epochMark?.modRevision)],
    success: [putEpochMark(epoch, isRestored), ...notes],
    failure: [],
  };
}

/** Returns the revision of the latest restore's event, or 0. The history before it is missing because of that restore. */
export function findRestoreRevision({ epochMark }: Recorded): number {
  return epochMark && utf8Text(epochMark.value).endsWith(RESTORED) ? epochMark.modRevision : 0;
}
