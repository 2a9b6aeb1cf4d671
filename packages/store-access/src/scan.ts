/** Reads a range of keys in slices of bounded size, all of them at one revision. */
import { keyAfter } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, KeyValue, RangeRequest, ResponseHeader } from '@muster/kv';

export const SCAN_LIMITS = {
  /** The target size of one slice, that is, one range call of a scan for a page or a snapshot. */
  sliceBytes: 1024 * 1024,
  /** Keys in the first slice, which is read before the size of the values is known. Eight values of the maximum size are already 12 MiB. */
  sliceItemsFirst: 8,
  /** Keys in any one slice. */
  scanItems: 1000,
  /** Attempts at a listing or at a watch's snapshot, which starts over when a compaction overtakes it. */
  snapshotAttempts: 5,
};

export type ScanLimits = Readonly<typeof SCAN_LIMITS>;

/** The entries that have been read so far. Their average size decides how many the next slice asks for. */
export type ScanTotals = { items: number; bytes: number };

type ScanOptions = {
  readonly span: Pick<RangeRequest, 'key' | 'rangeEnd'>;
  /** If 0 or absent, the scan stays at the revision of its first slice. */
  readonly revision?: number;
  readonly keysOnly?: boolean;
  readonly serializable?: boolean;
  readonly descending?: boolean;
  readonly minModRevision?: number;
  /** Limits the entries of all slices together. */
  readonly limit?: number;
  /** Counts the span's keys with the first slice, which costs more than reading the slice. */
  readonly counted?: boolean;
  /** What earlier scans of the same keys have read. This scan adds to it. */
  readonly sample?: ScanTotals;
};

export type ScanSlice = {
  readonly header: ResponseHeader;
  /** This is the same in all slices. */
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
  /** The number of keys in the span. Valid only in the first slice of a `counted` scan. */
  readonly count: number;
};

/**
 * Yields at least one slice. The number of keys per slice adapts to the size of the entries read so far. This is no
 * generator, because a suspended one keeps its last slice, and a scan may wait for its client without being charged.
 */
export function scan(
  api: EtcdApi,
  options: ScanOptions,
  limits: ScanLimits,
  call: EtcdCallOptions,
): AsyncIterableIterator<ScanSlice, undefined> {
  let { key, rangeEnd } = options.span;
  let revision = options.revision ?? 0;
  let left = options.limit ?? Number.POSITIVE_INFINITY;
  const { sample = { items: 0, bytes: 0 } } = options;
  let counts = options.counted === true;
  let isDone = false;
  const read = async (): Promise<ScanSlice> => {
    const size = options.keysOnly ? limits.scanItems : countFittingItems(sample, limits);
    const request: RangeRequest = {
      key,
      ...(rangeEnd === undefined ? {} : { rangeEnd }),
      revision,
      limit: Math.min(size, left),
      ...(counts ? {} : { uncounted: true }),
      ...(options.keysOnly ? { keysOnly: true } : {}),
      ...(options.serializable ? { serializable: true } : {}),
      ...(options.descending ? { sortOrder: 'descend', sortTarget: 'key' } : {}),
      ...(options.minModRevision === undefined ? {} : { minModRevision: options.minModRevision }),
    };
    const { header, kvs, more, count } = await api.range(request, call);
    if (revision === 0) revision = header.revision ?? 0;
    counts = false;
    sample.items += kvs.length;
    left -= kvs.length;
    for (const kv of kvs) sample.bytes += kv.key.length + kv.value.length;
    const last = kvs.at(-1);
    if (!more || !last || left <= 0) isDone = true;
    else if (options.descending) rangeEnd = last.key;
    else key = keyAfter(last.key);
    return { header, revision, kvs, more, count };
  };
  return {
    next: async () => (isDone ? { done: true, value: undefined } : { value: await read() }),
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}

/** Returns how many keys to ask for, so that a slice has about `sliceBytes`. */
function countFittingItems({ items, bytes }: ScanTotals, limits: ScanLimits): number {
  if (items === 0) return limits.sliceItemsFirst;
  const fitting = Math.floor(limits.sliceBytes / Math.max(1, bytes / items));
  return Math.max(1, Math.min(limits.scanItems, fitting));
}

/**
 * Runs a read of the current state that takes several calls at one revision. The client did not choose that revision, so
 * the read starts over if a compaction passes it. With the sample, later attempts need no small first slice, and most take
 * one call, which nothing can overtake. Throws READ_OVERTAKEN after `snapshotAttempts`.
 */
export async function startingOver<T>(
  { snapshotAttempts }: ScanLimits,
  read: (sample: ScanTotals) => Promise<T>,
): Promise<T> {
  const sample = { items: 0, bytes: 0 };
  for (let attempt = 0; attempt < snapshotAttempts; attempt++) {
    try {
      return await read(sample);
    } catch (error) {
      if (KvError.from(error).code !== 'COMPACTED') throw error;
    }
  }
  throw new KvError('READ_OVERTAKEN', {
    detail:
      `a compaction overtook each of ${snapshotAttempts} attempts to read the selection at one revision: try again, ` +
      'select fewer keys, or keep more history (compact to an older revision, or raise --auto-compaction-retention)',
  });
}
