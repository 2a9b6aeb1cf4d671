/**
 * Deferred reads are the reads inside a write: a transaction's ranges, and previous values beyond the first few. They
 * change nothing, so applying the log need not wait for them. Only the responding member runs them, afterwards, each at
 * its own position in the history.
 */
import type { Steps } from '@muster/base';
import type { RangeRequest, RangeResult, ResponseOp } from '../api/types.ts';
import type { MvccStore, RevisionWriter } from '../mvcc/mvcc-store.ts';
import { rangeSteps } from '../mvcc/range.ts';
import { ReadMemory } from '../storage/read-memory.ts';

export type DeferredRead = {
  readonly request: RangeRequest;
  /** The read sees the first `changes` changes of the write's revision `main`. */
  readonly main: number;
  readonly changes: number;
  /** The revision that the response reports. */
  readonly visible: number;
  readonly take: (result: RangeResult) => void;
};

/** Defers a read. Returns a response that `runDeferredReads` fills in later. */
export function deferRead(
  writer: RevisionWriter,
  request: RangeRequest,
  deferredReads: DeferredRead[],
): ResponseOp {
  const visible = writer.visibleRevision;
  const range: RangeResult = { revision: visible, kvs: [], more: false, count: 0 };
  const response: { readonly type: 'range'; range: RangeResult } = { type: 'range', range };
  const take = (result: RangeResult): void => {
    response.range = result;
  };
  deferredReads.push({ request, main: writer.main, changes: writer.changes, visible, take });
  return response;
}

/**
 * Runs deferred reads. The first step protects them from compaction and must be taken before anything else is applied
 * or compacted. A caller that stops early must call `return` to end that protection.
 */
export function* runDeferredReads(store: MvccStore, reads: readonly DeferredRead[]): Steps<void> {
  const revisions = reads.map(({ request, main }) => Math.min(main - 1, askedOf(request) ?? main));
  const lowest = revisions.reduce((a, b) => Math.min(a, b));
  store.held.hold(lowest);
  try {
    yield;
    const memory = new ReadMemory();
    for (const { request, main, changes, visible, take } of reads) {
      const asked = askedOf(request);
      // Before its first change a write sees the revision before.
      const [revision, seen] = asked !== undefined ? [asked] : changes === 0 ? [main - 1] : [main, changes];
      take(yield* rangeSteps(store, request, revision, visible, memory, seen));
      yield memory.reportResponse();
    }
  } finally {
    store.held.release(lowest);
  }
}

/** The revision that is asked for; `undefined` is the newest. */
function askedOf({ revision = 0 }: RangeRequest): number | undefined {
  return revision > 0 ? revision : undefined;
}
