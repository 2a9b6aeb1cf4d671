/** The samples that the page has collected, and the lines that the charts draw from them. */
import type { ClusterStatus } from '@muster/contract';

export type MemberStatus = ClusterStatus['members'][number];
/** `at` is in seconds since 1970. A sample without a status marks a gap. */
export type StatusSample = { readonly at: number; readonly status?: ClusterStatus };
/** One value for each sample, or `null` where it is not known. */
export type Values = (number | null)[];

const KEPT_SECONDS = 300;
/** Samples that are further apart are not connected: the tab was hidden, or the server did not answer. */
const GAP_SECONDS = 10;
/** The server samples at most once a second, so a closer one is the same again. */
const SAME_SECONDS = 0.5;

export function withSample(
  samples: readonly StatusSample[],
  status: ClusterStatus,
  nowMs: number,
): readonly StatusSample[] {
  const at = (nowMs - status.ageMs) / 1000;
  const step = at - (samples.at(-1)?.at ?? Number.NEGATIVE_INFINITY);
  // The computer's clock has been set back.
  if (step < -GAP_SECONDS) return [{ at, status }];
  if (step < SAME_SECONDS) return samples;
  const kept = samples.filter((earlier) => earlier.at >= at - KEPT_SECONDS);
  return [...kept, ...(kept.length > 0 && step > GAP_SECONDS ? [{ at: at - step / 2 }] : []), { at, status }];
}

const memberIn = (sample: StatusSample | undefined, id: string) =>
  sample?.status?.members.find((member) => member.id === id);

export function gauge(
  samples: readonly StatusSample[],
  id: string,
  read: (member: MemberStatus) => number | undefined,
): Values {
  return samples.map((sample) => {
    const member = memberIn(sample, id);
    return (member && read(member)) ?? null;
  });
}

/** Revisions per second. Only a member's own revisions are compared, since one that lags would make the rate jump. */
export function writesPerSecond(samples: readonly StatusSample[]): Values {
  return samples.map((sample, index) => {
    const previous = samples[index - 1];
    const pairs = (sample.status?.members ?? []).flatMap(({ id, status: now }) => {
      const before = memberIn(previous, id)?.status;
      return now && before && before.epoch === now.epoch && before.revision <= now.revision
        ? [{ before, now }]
        : [];
    });
    // One that is catching up applies more than is written.
    const [newest] = pairs.toSorted((a, b) => b.before.revision - a.before.revision);
    if (newest === undefined || previous === undefined) return null;
    return (newest.now.revision - newest.before.revision) / (sample.at - previous.at);
  });
}

/** The mean duration in milliseconds of the log's syncs since the previous sample. A restart resets the counters. */
export function syncMs(samples: readonly StatusSample[], id: string): Values {
  return samples.map((sample, index) => {
    const [before, now] = [samples[index - 1], sample].map((compared) => memberIn(compared, id)?.metrics);
    if (!before || !now || now.logSyncs <= before.logSyncs || now.logSyncSeconds < before.logSyncSeconds)
      return null;
    return (1000 * (now.logSyncSeconds - before.logSyncSeconds)) / (now.logSyncs - before.logSyncs);
  });
}

/** The bytes that count against the quota: for Muster the data in use, and for etcd the whole file. */
export function countedBytes({ status, metrics }: MemberStatus): number | undefined {
  return metrics?.musterVersion === undefined ? status?.dbSize : status?.dbSizeInUse;
}
