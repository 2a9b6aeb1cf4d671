import { type Clock, type Log, orElse, repeat } from '@muster/base';
import type { Config } from '../config/config.ts';

const PERIOD_MS = 1_000;
/** A store that was compacted this recently has somebody who does that, such as Kubernetes' API server. */
const COMPACTED_MS = 3_600_000;
/** The warning is given once at each of these percentages of the quota. */
const LEVELS = [50, 75, 90];

type Store = { readonly compactRevision: number; size(): { readonly inUse: number } };

/** Warns while a store that nobody compacts fills up. Returns the function that stops it. */
export function warnBeforeQuota(
  { autoCompaction, quotaBytes }: Pick<Config, 'autoCompaction' | 'quotaBytes'>,
  clock: Clock,
  log: Log<'warn'>,
  store: () => Store,
): () => void {
  if (autoCompaction.mode !== 'off' || quotaBytes === 0) return () => {};
  let compacted = { revision: store().compactRevision, atMs: Number.NEGATIVE_INFINITY };
  let warnedLevel = 0;
  return repeat(clock, PERIOD_MS, () => {
    const usedBytes = bytesInUse(store());
    const revision = store().compactRevision;
    if (revision !== compacted.revision) {
      compacted = { revision, atMs: clock.nowMs() };
      warnedLevel = 0;
    }
    const level = LEVELS.findLast((percent) => 100 * usedBytes >= percent * quotaBytes) ?? 0;
    if (level <= warnedLevel || clock.nowMs() - compacted.atMs < COMPACTED_MS) return;
    warnedLevel = level;
    log.warn(
      { usedBytes, quotaBytes },
      `the store has used ${level} % of --quota-backend-bytes, at which writes stop, and keeps all its history: ` +
        'unless a client compacts it, start it without --auto-compaction-retention=0',
    );
  });
}

/** A disk that fails is reported by the writes to it. A warning must not end the member. */
function bytesInUse(store: Store): number {
  return orElse(() => store.size().inUse, 0);
}
