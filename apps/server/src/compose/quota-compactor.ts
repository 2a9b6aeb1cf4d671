/**
 * Makes history yield to the quota. History may take as many bytes as are still free, so it keeps up to half of an otherwise
 * empty store, and less the more the current values need.
 */
import { type Clock, type Log, orElse, repeat, sleep } from '@muster/base';
import type { Alarm, StateMachine } from '@muster/kv';

/** A fast writer fills half of a small quota within a second. */
const PERIOD_MS = 100;
const RETRY_MS = 5_000;
/** History is measured in about this many parts of the quota. */
const SPANS = 256;
/** What a change takes besides its key and value. */
const CHANGE_BYTES = 256;
/** Writes are allowed again once this share of the quota is free. */
const WRITABLE_SHARE = 1 / 10;
/** An alarm that is seen this soon after history had to yield is put down to history. */
const RELIEF_MS = 60_000;

/** The revisions after the previous span, up to `revision`, and an upper estimate of what a compaction to there frees. */
type Span = { readonly revision: number; readonly bytes: number };

/** The store at one moment. */
type Reading = {
  /** The newest revision. */
  readonly revision: number;
  /** The oldest revision that can be read. */
  readonly compactRevision: number;
  /** The size at which writes stop. */
  readonly quotaBytes: number;
  /** What is free below the quota. */
  readonly roomBytes: number;
  /** Whether a NOSPACE alarm stops writes. */
  readonly isAlarmed: boolean;
};

/** The last compaction for room: its revision, and when it had ended. */
type Relief = { readonly revision: number; readonly atMs: number };

type Store = Pick<StateMachine, 'currentRevision' | 'compactRevision' | 'roomBytes' | 'counters' | 'alarms'>;

type QuotaTarget = {
  isLeader(): boolean;
  /** A snapshot replaces the store with another object. */
  store(): Store;
  /** Resolves once the history before the revision is removed. */
  compact(revision: number): Promise<void>;
  disarm(alarm: Alarm): Promise<void>;
};

/** Nothing tells how much of a store that was just opened is history, so all of it counts, spread over its revisions. */
function guessSpans({ revision, compactRevision, quotaBytes, roomBytes }: Reading): Span[] {
  return Array.from({ length: SPANS }, (_, index) => ({
    revision: compactRevision + Math.ceil(((revision - compactRevision) * (index + 1)) / SPANS),
    bytes: (quotaBytes - roomBytes) / SPANS,
  }));
}

/** Adds the bytes that were written since the last reading, and forgets what is compacted. */
function addToSpans(spans: readonly Span[], bytes: number, reading: Reading): readonly Span[] {
  const kept = spans.filter(({ revision }) => revision > reading.compactRevision);
  if (bytes === 0) return kept;
  const last = kept.at(-1);
  const { revision } = reading;
  if (last === undefined || last.bytes >= reading.quotaBytes / SPANS) return [...kept, { revision, bytes }];
  return kept.with(-1, { revision, bytes: last.bytes + bytes });
}

const isWritable = ({ roomBytes, quotaBytes }: Reading): boolean => roomBytes >= WRITABLE_SHARE * quotaBytes;

/** Returns the revision that halves the history, if that has to yield. */
function chooseRevision(spans: readonly Span[], reading: Reading): number | undefined {
  const historyBytes = spans.reduce((sum, { bytes }) => sum + bytes, 0);
  const isBlocked = reading.isAlarmed && !isWritable(reading);
  if (historyBytes <= reading.roomBytes && !isBlocked) return undefined;

  let freedBytes = 0;
  const middle = spans.find(({ bytes }) => {
    freedBytes += bytes;
    return freedBytes >= historyBytes / 2;
  });
  // etcd's recipe against NOSPACE compacts to the newest revision, which would fail if that were compacted already.
  const revision = Math.min(middle?.revision ?? 0, reading.revision - 1);
  return revision > Math.max(0, reading.compactRevision) ? revision : undefined;
}

/** An alarm that history has not caused stays, and so does one that an operator has begun to mend by compacting. */
function mayDisarm(reading: Reading, relief: Relief | undefined, nowMs: number): boolean {
  const isRelieved = relief?.revision === reading.compactRevision && nowMs - relief.atMs < RELIEF_MS;
  return reading.isAlarmed && isRelieved && isWritable(reading);
}

const listNoSpace = (store: Store): Alarm[] => store.alarms().filter(({ alarm }) => alarm === 'nospace');

/** Every member measures the history, and the leader acts. Returns the function that stops it. */
export function startQuotaCompaction(
  quotaBytes: number,
  clock: Clock,
  target: QuotaTarget,
  log: Log<'info' | 'warn'>,
): () => void {
  const stopped = new AbortController();
  let measured: { readonly store: Store; readonly writtenBytes: number } | undefined;
  let spans: readonly Span[] = [];
  let relief: Relief | undefined;
  let isActing = false;

  function measure(store: Store): Reading {
    const { currentRevision: revision, compactRevision, roomBytes, counters } = store;
    const reading = {
      revision,
      compactRevision,
      quotaBytes,
      roomBytes,
      isAlarmed: listNoSpace(store).length > 0,
    };
    const writtenBytes = counters.putBytes + CHANGE_BYTES * (counters.puts + counters.deletes);
    spans =
      measured?.store === store
        ? addToSpans(spans, writtenBytes - measured.writtenBytes, reading)
        : guessSpans(reading);
    measured = { store, writtenBytes };
    return reading;
  }

  async function act(reading: Reading): Promise<void> {
    const revision = chooseRevision(spans, reading);
    if (mayDisarm(reading, relief, clock.nowMs())) {
      for (const alarm of listNoSpace(target.store())) await target.disarm(alarm);
      log.warn({}, 'history had filled the quota: it was compacted, and the alarm NOSPACE is disarmed');
    } else if (revision !== undefined) {
      await target.compact(revision);
      relief = { revision, atMs: clock.nowMs() };
      log.info({ revision }, 'compacted the history early, to keep room below --quota-backend-bytes');
    }
  }

  async function pause({ message }: Error): Promise<void> {
    log.warn({ error: message }, 'auto compaction failed');
    await sleep(clock, RETRY_MS, stopped.signal);
  }

  const stop = repeat(clock, PERIOD_MS, async () => {
    // A disk that fails is reported by the writes to it.
    const reading = orElse(() => measure(target.store()), undefined);
    if (reading === undefined || isActing || !target.isLeader()) return;
    isActing = true;
    await act(reading).catch(pause);
    isActing = false;
  });
  return () => {
    stop();
    stopped.abort();
  };
}
