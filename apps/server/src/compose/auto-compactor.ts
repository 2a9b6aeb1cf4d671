import { type Clock, repeat } from '@muster/base';
import type { AutoCompaction } from '../config/config.ts';

const HOUR_MS = 3_600_000;
const REVISION_PERIOD_MS = 5 * 60_000;
/** Samples in one interval of the periodic mode. */
const SAMPLES = 10;

type CompactionTarget = {
  isLeader(): boolean;
  /** The newest revision. */
  revision(): number;
  /** Compacts to a revision. It is not an error if that is compacted already. */
  compact(revision: number): Promise<void>;
};

/**
 * Runs etcd's auto compaction on the leader. Periodic mode samples the revision ten times per min(retention, 1 h), and
 * once per such interval compacts to the sample that is one retention old. Revision mode compacts every five minutes
 * and keeps the configured number of revisions. Returns the function that stops it.
 */
export function startAutoCompaction(
  policy: AutoCompaction,
  clock: Clock,
  target: CompactionTarget,
  onError: (error: Error) => void,
): () => void {
  let last = 0;
  const compact = (revision: number): void => {
    if (!target.isLeader() || revision <= last) return;
    target.compact(revision).then(() => {
      last = Math.max(last, revision);
    }, onError);
  };
  if (policy.mode === 'off') return () => {};
  if (policy.mode === 'revision') {
    return repeat(clock, REVISION_PERIOD_MS, () => compact(target.revision() - policy.retentionRevisions));
  }
  const intervalMs = Math.min(policy.retentionMs, HOUR_MS) / SAMPLES;
  const needed = Math.ceil(policy.retentionMs / intervalMs);
  const samples: number[] = [];
  let sinceCompaction = 0;
  return repeat(clock, intervalMs, () => {
    samples.push(target.revision());
    sinceCompaction++;
    if (samples.length <= needed) return;
    const seen = samples.shift() as number;
    if (sinceCompaction < SAMPLES) return;
    sinceCompaction = 0;
    compact(seen);
  });
}
