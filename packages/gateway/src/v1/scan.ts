/** Reads a span in slices of bounded size, all of them at one revision. */
import { type ByteBudget, type Clock, slicesOf, utf8Text } from '@muster/base';
import { KvError } from '@muster/contract';
import { bytesOf } from '@muster/etcd';
import type { Caller, CallOptions, EtcdApi, KeyValue, RangeRequest, ResponseHeader } from '@muster/kv';
import type { GatewayLimits } from '../limits.ts';
import { type KeySpan, keyAfter } from './keys.ts';
import type { ScanTurns } from './scan-turns.ts';

/** The entries that have been read so far. Their average size decides how many the next slice asks for. */
export type Sample = { items: number; bytes: number };

type ScanOptions = {
  readonly span: KeySpan;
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
  readonly sample?: Sample;
};

export type Slice = {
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
  limits: GatewayLimits,
  call: CallOptions,
): AsyncIterableIterator<Slice, undefined> {
  let { key, rangeEnd } = options.span;
  let revision = options.revision ?? 0;
  let left = options.limit ?? Number.POSITIVE_INFINITY;
  const { sample = { items: 0, bytes: 0 } } = options;
  let counts = options.counted === true;
  let isDone = false;
  const read = async (): Promise<Slice> => {
    const size = options.keysOnly ? limits.scanItems : sliceItems(sample, limits);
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

function sliceItems({ items, bytes }: Sample, limits: GatewayLimits): number {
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
  { snapshotAttempts }: GatewayLimits,
  read: (sample: Sample) => Promise<T>,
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

type Seen = { readonly header: ResponseHeader; readonly revision: number };

type Scanner = {
  readonly api: EtcdApi;
  readonly limits: GatewayLimits;
  readonly clock: Clock;
  readonly budget: ByteBudget;
  readonly scans: ScanTurns;
};

/** A scan yields to other work after this many bytes. */
export const LOOKED_BYTES = 256 * 1024;
/** Decoding an entry costs about as much as this many bytes, however short it is. */
const ENTRY_BYTES = 2048;

/** An error quotes this much of a key. */
const SHOWN_KEY_BYTES = 256;

/** A decoded document takes about this many times the memory of its text, and this much for the object itself. */
const DECODED_FACTOR = 4;
const OBJECT_BYTES = 256;

export function decodedBytes({ value }: KeyValue): number {
  return OBJECT_BYTES + DECODED_FACTOR * value.length;
}

/** `see` returns true if it keeps the entry's value, decoded or not. It may keep the key in any case. */
type See = (kv: KeyValue) => boolean;

/**
 * Calls `see` for every entry of a span. The current slice and the kept entries are charged to the client meanwhile.
 * Throws TOO_MANY_REQUESTS if they do not fit or the scan gets no turn, and UNPROCESSABLE beyond `scanItemsTotal` keys.
 */
export function scanEach(scanner: Scanner, options: ScanOptions, call: CallOptions, see: See): Promise<Seen> {
  return scanner.scans.run(options.span, call, () =>
    gathering(scanner.budget, call, (charged, keep) =>
      scanCharged(scanner, options, charged, (kv) => keep(kv.key.length + (see(kv) ? decodedBytes(kv) : 0))),
    ),
  );
}

type ChargedCall = CallOptions & { readonly caller: Caller };

/**
 * Runs `gather`, which collects the results of several reads and tells `keep` what it adds. That is charged whenever
 * its call is. If the client is evicted, the call is over, and this throws TOO_MANY_REQUESTS.
 */
export async function gathering<T>(
  budget: ByteBudget,
  call: CallOptions,
  gather: (call: ChargedCall, keep: (bytes: number) => void) => Promise<T>,
): Promise<T> {
  const { address = '', connection = call } = call.caller ?? {};
  let isEvicted = false;
  const share = budget.share({ address, connection }, () => (isEvicted = true));
  let keptBytes = 0;
  const caller: Caller = {
    address: call.caller?.address,
    connection,
    get over() {
      return isEvicted || call.caller?.over === true;
    },
    hold: (bytes) => void (isEvicted || share.hold(keptBytes + bytes)),
  };
  try {
    return await gather({ ...call, caller }, (bytes) => void (keptBytes += bytes));
  } catch (error) {
    throw isEvicted ? new KvError('TOO_MANY_REQUESTS') : error;
  } finally {
    share.hold(0);
  }
}

async function scanCharged(
  { api, limits, clock }: Scanner,
  options: ScanOptions,
  call: ChargedCall,
  see: (kv: KeyValue) => void,
): Promise<Seen> {
  const { caller } = call;
  let first: Seen | undefined;
  let seen = 0;
  let looked = 0;
  // If one writer has most of the keys that are read, this is one of them.
  let middle = '';
  for await (const { header, revision, kvs } of scan(api, options, limits, call)) {
    first ??= { header, revision };
    const key = kvs[Math.floor(limits.scanItemsTotal / 2) - seen]?.key;
    if (key) middle = utf8Text(key.subarray(0, SHOWN_KEY_BYTES));
    seen += kvs.length;
    if (seen > limits.scanItemsTotal) {
      throw new KvError('UNPROCESSABLE', {
        detail: `the selection has more than ${limits.scanItemsTotal} keys; select fewer. The middle one of those that were read is ${JSON.stringify(middle)}`,
      });
    }
    const bytes = bytesOf(kvs);
    for (const kv of kvs) {
      looked += ENTRY_BYTES + kv.key.length + kv.value.length;
      if (looked > LOOKED_BYTES) {
        looked = 0;
        caller.hold?.(bytes);
        await slicesOf(clock).turn(caller);
        if (caller.over) throw new KvError('CANCELED');
      }
      see(kv);
    }
  }
  return first as Seen;
}
