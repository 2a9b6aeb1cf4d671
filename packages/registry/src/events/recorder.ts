/**
 * Turns the changes of services and configurations into events. Every server follows them, and any may write: a compare of the
 * cursor lets each event be written once. The elected server is only the first to try.
 */
import { getScheduler } from '@muster/admission';
import {
  equalBytes,
  onAbort,
  type Steps,
  sleep,
  sortInSteps,
  type Timer,
  toSpan,
  utf8,
  Waiters,
  waitAtMost,
} from '@muster/base';
import {
  CONFIG_RECORDS_PREFIX,
  formatEpoch,
  ifModRevision,
  KvError,
  permitted,
  unless,
} from '@muster/contract';
import type { Compare, RequestOp } from '@muster/kv';
import { REGISTRY_PREFIX } from '@muster/services';
import type { ServerSession } from '../election/session.ts';
import { type ChangedRevisions, ChangeQueue } from './change-queue.ts';
import { buildGap, deriveEvents, type Finding } from './derive.ts';
import {
  CURSOR_KEY,
  CURSOR_SPAN,
  decodeCursor,
  EPOCH_KEY,
  type EventLog,
  encodeChunk,
  formatPosition,
  getCompleteRevision,
  NOTED_KEY,
  type StoredEvent,
} from './event-log.ts';
import { findRestoreRevision, planEpochMark, putEpochMark, type Recorded } from './restores.ts';

export type EventLimits = {
  /** The most events that are kept. With 0 this server records none. */
  readonly eventLimit: number;
  readonly eventRetentionMs: number;
};

/**
 * How long a change waits to be written together with others, at the elected server and at the rest. A server that has missed
 * changes waits until every other one has had the chance to record them.
 */
const DELAY_MS = { elected: 500, standby: 3000, gap: 12_000 };
/** This often, a server checks that the store is still the same, and that no compaction has passed the cursor. */
const REVIEW_MS = 10_000;
/** The time that the watches get to reach a revision. */
const CATCH_UP_MS = 2000;
/** Before the first event, a server looks this far back for changes that a crash has kept from being recorded. */
const BACKLOG = { revisions: 1000, ms: 300_000 };
/** The bounds of one transaction. Stores allow 128 operations and 1.5 MiB unless they are told otherwise. */
const TXN = { operations: 64, events: 1000 };
const CHUNK_EVENTS_MAX = 100;
/** An instance is flapping from this many events on. After so many instances, the counting starts over. */
const FLAPPING = { events: 10, instances: 10_000 };
/** The times of servers whose clocks differ by less than this are put in order. */
const SKEW_MS = 5000;

type Timed = Finding & { readonly timeMs: number };
type StreamEvent = { readonly stream: string; readonly event: StoredEvent };
/** What a server follows in one store. `startRevision` was the store's when it began. */
type Following = {
  readonly queues: readonly ChangeQueue[];
  readonly epoch: string;
  readonly startRevision: number;
  readonly ended: AbortController;
};

export class Recorder {
  readonly #session: ServerSession;
  readonly #log: EventLog;
  readonly #limits: EventLimits;
  readonly #isElected: () => boolean;
  readonly #closed = new AbortController();
  readonly #eventCounts = new Map<string, number>();
  #following: Following | undefined;
  readonly #news = new Waiters();
  #timer: Timer | undefined;
  #hasCursor = false;
  /** It is halved while the store refuses transactions as too large. */
  #txnShare = 1;
  #idle: Promise<unknown> = Promise.resolve();
  /** The flush that has not begun yet. */
  #next: Promise<void> | undefined;

  /** Records from now until `close`. It writes nothing to a store that has no services or versions of configurations. */
  constructor(session: ServerSession, log: EventLog, limits: EventLimits, isElected: () => boolean) {
    this.#session = session;
    this.#log = log;
    this.#limits = limits;
    this.#isElected = isElected;
    void session.repeat('cannot record events', this.#closed.signal, () => this.#follow());
  }

  /** Records all changes that were acknowledged before the call, if that is possible soon. It never rejects. */
  flush(): Promise<void> {
    return (this.#next ??= this.#enqueue(async () => {
      this.#next = undefined;
      const { revision } = await this.#readCursor();
      // A server that has just got a leader, or another store, is about to begin its watches.
      if (!this.#following) await this.#news.wait(this.#session.context.clock, CATCH_UP_MS);
      await this.#record(0, revision);
    }));
  }

  /**
   * Moves a cursor that a compaction has passed, since a server that started from it would report a gap. It also moves the cursor past the
   * notes of a server that has failed. It never rejects.
   */
  review(): Promise<void> {
    return this.#enqueue(async () => {
      const { cursor, revision, hasNotes } = await this.#readCursor();
      if (hasNotes) return this.#record(0, revision);
      if (!cursor) return;
      const next = Math.min(revision, getCompleteRevision(decodeCursor(cursor).position) + 1);
      const request = { key: CURSOR_KEY, revision: next, countOnly: true };
      if (await unless('COMPACTED', this.#session.range(request))) return;
      await this.#record(0, revision, true);
    });
  }

  /** Records what is pending, but does not wait long for a store that is away. */
  async close(): Promise<void> {
    const { clock } = this.#session.context;
    const isPending = this.#following?.queues.some(({ batches }) => batches.length > 0);
    if (isPending || this.#hasCursor)
      await waitAtMost(clock, 500, Promise.all([this.flush(), this.review()]));
    this.#closed.abort();
    if (this.#timer) clock.cancel(this.#timer);
  }

  /** Resolves when the store has been replaced, or the recorder is closed. */
  async #follow(): Promise<void> {
    const session = this.#session;
    const recorded = await this.#markEpoch();
    const { cursor, revision: startRevision, epoch, hasNotes } = recorded;
    const from = cursor
      ? getCompleteRevision(decodeCursor(cursor).position)
      : Math.max(0, startRevision - BACKLOG.revisions);
    // A gateway whose login may not read the configurations still records the events of services.
    const configs = toSpan(CONFIG_RECORDS_PREFIX);
    const hasConfigs = await permitted(session.range({ ...configs, countOnly: true, uncounted: true }));
    const ended = new AbortController();
    const off = onAbort(this.#closed.signal, () => ended.abort());
    const requests = [{ ...toSpan(REGISTRY_PREFIX), prevKv: true }, ...(hasConfigs ? [configs] : [])];
    const start = { epoch, revision: from, restoredAt: findRestoreRevision(recorded) };
    const queues = requests.map((request) => new ChangeQueue(session, request, start, this.#onNews));
    this.#following = { queues, epoch, startRevision, ended };
    for (const queue of queues) queue.follow(ended.signal);
    if (hasNotes) void this.flush();
    while (!ended.signal.aborted) {
      await sleep(session.context.clock, REVIEW_MS, ended.signal);
      if (!ended.signal.aborted) await this.review();
    }
    off();
  }

  /** Notes a restore, if there was one. A server that cannot write still follows the store. */
  async #markEpoch() {
    const recorded = await this.#readCursor();
    const request = planEpochMark(recorded, this.#session.context.clock.wallMs());
    if (!request) return recorded;

    await permitted(unless('NO_SPACE', this.#session.txn(request)));
    return this.#readCursor();
  }

  readonly #onNews = (): void => {
    this.#news.wake();
    this.#schedule();
  };

  #schedule(): void {
    const isPending = this.#following?.queues.some(({ batches }) => batches.length > 0);
    if (this.#timer || !isPending || this.#closed.signal.aborted) return;
    const delayMs = this.#isElected() ? DELAY_MS.elected : DELAY_MS.standby;
    this.#timer = this.#session.context.clock.schedule(delayMs, async () => {
      await this.#enqueue(() => this.#record(this.#isElected() ? 0 : delayMs / 2));
      this.#timer = undefined;
      this.#schedule();
    });
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    const done = this.#idle.then(work).catch((error) => {
      if (!this.#closed.signal.aborted) this.#session.failed('cannot record events', error);
    });
    this.#idle = done;
    return done;
  }

  /** `hasNotes` says that the cursor has not passed all notes. */
  async #readCursor(): Promise<Recorded & { readonly hasNotes: boolean }> {
    const following = this.#following;
    const known = Math.max(0, ...(following?.queues ?? []).map((queue) => queue.revision));
    const { header, kvs } = await this.#session.range(CURSOR_SPAN);
    const epoch = formatEpoch(header);
    const revision = header.revision ?? 0;
    // etcd has no epoch. A revision that has gone back shows that it was wiped or restored.
    if (following && (epoch !== following.epoch || revision < known)) {
      following.ended.abort();
      if (this.#following === following) this.#following = undefined;
    }
    const [cursor, epochMark, noted] = [CURSOR_KEY, EPOCH_KEY, NOTED_KEY].map((key) =>
      kvs.find((kv) => equalBytes(kv.key, key)),
    );
    const passed = cursor ? getCompleteRevision(decodeCursor(cursor).position) : 0;
    this.#hasCursor = cursor !== undefined;
    return { cursor, epochMark, revision, epoch, hasNotes: (noted?.modRevision ?? 0) > passed };
  }

  /**
   * Writes the events of the changes so far, unless the oldest has waited less than `ageMs`. With `isForced`, or to pass a note, it
   * writes the cursor even if there are none.
   */
  async #record(ageMs: number, least = 0, isForced = false): Promise<void> {
    const { clock } = this.#session.context;
    const reached = await this.#reach(least);
    for (;;) {
      const recorded = await this.#readCursor();
      const { cursor } = recorded;
      const movesCursor = isForced || recorded.hasNotes;
      const following = this.#following;
      if (!following || following !== reached?.following) return;
      const { position, timeMs } = cursor ? decodeCursor(cursor) : { position: formatPosition(0), timeMs: 0 };
      const pending = following.queues.reduce((sum, { batches }) => sum + batches.length, 0);
      for (const queue of following.queues) queue.drop(getCompleteRevision(position));
      const batches = following.queues.flatMap((queue) => queue.batches);
      // A standby leaves the rest to a server that is still at work, even if a flood of changes has put that one behind.
      if (ageMs > 0 && batches.length < pending) return;
      const hasWaited = ({ atMs }: ChangedRevisions, ms: number) => clock.nowMs() - atMs >= ms;
      if (!movesCursor && !batches.some((batch) => hasWaited(batch, ageMs))) return;
      if (cursor && batches.some((batch) => batch.isIncomplete && !hasWaited(batch, DELAY_MS.gap))) return;
      const derived = await getScheduler(clock).run(deriveAll(batches, reached.revision), {
        connection: this,
      });
      const findings = cursor ? derived : skipBacklog(derived, following.startRevision, clock.wallMs());
      const entries = this.#number(findings, timeMs).filter(
        ({ event }) => formatPosition(event.revision, event.index) > position,
      );
      const end = formatPosition(reached.revision);
      const mustWrite = entries.length > 0 || (movesCursor && end > position);
      if (mustWrite && !(await this.#write(recorded, entries, end, timeMs))) continue;
      for (const queue of following.queues) queue.drop(reached.revision);
      return mustWrite ? this.#prune() : undefined;
    }
  }

  /** Waits until both watches have reached `least` and each other's changes, and returns how far they have come. */
  async #reach(least: number) {
    const { clock } = this.#session.context;
    const following = this.#following;
    if (!following) return undefined;
    const { queues } = following;
    const wanted = Math.max(least, ...queues.map(({ batches }) => batches.at(-1)?.revision ?? 0));
    for (const endMs = clock.nowMs() + CATCH_UP_MS; clock.nowMs() < endMs;) {
      const behind = queues.filter(({ revision }) => revision < wanted);
      if (behind.length === 0) break;
      for (const queue of behind) queue.requestProgress();
      await this.#news.wait(clock, CATCH_UP_MS / 10);
    }
    return { following, revision: Math.min(...queues.map(({ revision }) => revision)) };
  }

  /** Gives each event its index, its time and its stream. */
  #number(findings: readonly Timed[], lastMs: number): StreamEvent[] {
    let index = 0;
    let revision = 0;
    let previousMs = lastMs;
    let time = '';
    return findings.map(({ ns, event, timeMs }) => {
      index = event.revision === revision ? index + 1 : 0;
      revision = event.revision;
      const orderedMs = previousMs - timeMs < SKEW_MS ? Math.max(previousMs, timeMs) : timeMs;
      if (orderedMs !== previousMs || !time) time = new Date(orderedMs).toISOString();
      previousMs = orderedMs;
      const stream = `${ns}/${event.service ?? ''}/${this.#classify(ns, event)}`;
      return { stream, event: { time, ...event, index } as StoredEvent };
    });
  }

  /** What operators do is kept apart from what instances do, and so is what those do that change all the time. */
  #classify(ns: string, { type, service, instance, user, address }: Finding['event']): string {
    if (instance === undefined || type === 'override' || (user ?? address) !== undefined) return 'operators';
    const name = `${ns}/${service}/${instance}`;
    const count = (this.#eventCounts.get(name) ?? 0) + 1;
    if (this.#eventCounts.set(name, count).size > FLAPPING.instances) this.#eventCounts.clear();
    return count > FLAPPING.events ? 'flapping' : 'instances';
  }

  /** Returns false if another server has written meanwhile, or the transactions have to be smaller. */
  async #write({ cursor, epoch }: Recorded, entries: readonly StreamEvent[], end: string, lastMs: number) {
    const chunkMax = Math.min(CHUNK_EVENTS_MAX, Math.ceil(this.#limits.eventLimit / 20));
    let modRevision = cursor?.modRevision;
    let at = 0;
    do {
      const chunks: [string, StoredEvent[]][] = [];
      const open = new Map<string, StoredEvent[]>();
      for (const { stream, event } of entries.slice(at, at + Math.ceil(TXN.events * this.#txnShare))) {
        if ((open.get(stream)?.length ?? chunkMax) === chunkMax) {
          if (chunks.length >= TXN.operations * this.#txnShare) break;
          chunks.push([stream, open.set(stream, []).get(stream) as StoredEvent[]]);
        }
        open.get(stream)?.push(event);
        at++;
      }
      const last = entries[at - 1]?.event;
      const position = last && at < entries.length ? formatPosition(last.revision, last.index) : end;
      const value = utf8(`${position} ${last ? Date.parse(last.time) : lastMs}`);
      const puts = chunks.map(([stream, events]) => encodeChunk(stream, events));
      const moved: RequestOp = { type: 'put', put: { key: CURSOR_KEY, value } };
      if (modRevision === undefined) puts.push(putEpochMark(epoch));
      modRevision = await this.#commit([ifModRevision(CURSOR_KEY, modRevision)], [...puts, moved]);
      if (modRevision === undefined) return false;
      this.#hasCursor = true;
    } while (at < entries.length);
    return true;
  }

  async #prune(): Promise<void> {
    const { clock } = this.#session.context;
    const { eventLimit, eventRetentionMs } = this.#limits;
    await this.#log.sync();
    const steps = this.#log.findSurplus(eventLimit, clock.wallMs() - eventRetentionMs);
    const keys = await getScheduler(clock).run(steps, { connection: this });
    while (keys.length > 0) {
      const some = keys.splice(0, Math.ceil(TXN.operations * this.#txnShare));
      const deletes = some.map(
        (key): RequestOp => ({ type: 'deleteRange', deleteRange: { key: utf8(key) } }),
      );
      if (await this.#commit([], deletes)) for (const key of some) this.#log.chunks.delete(key);
    }
  }

  /** Returns the new revision, or `undefined` if nothing was written. */
  async #commit(compare: Compare[], success: RequestOp[]): Promise<number | undefined> {
    try {
      const { succeeded, header } = await this.#session.txn({ compare, success, failure: [] });
      return succeeded ? header.revision : undefined;
    } catch (error) {
      const isTooLarge = /TOO_MANY_OPS|TOO_LARGE/.test(KvError.from(error).code);
      if (!isTooLarge || this.#txnShare * TXN.events < 1) throw error;
      this.#txnShare /= 2;
      return undefined;
    }
  }
}

/** Lists the events up to `revision`, in the order of their revisions. Gaps that follow each other count as one. */
function* deriveAll(batches: readonly ChangedRevisions[], revision: number): Steps<Timed[]> {
  const found: Timed[] = [];
  for (const { changes, revision: last, wallMs: timeMs } of batches)
    for (const { ns, event, writtenAt } of changes ? yield* deriveEvents(changes) : [buildGap(last)])
      if (event.revision <= revision) found.push({ ns, event, writtenAt, timeMs });
  const sorted = yield* sortInSteps(found, (a, b) => a.event.revision - b.event.revision);
  return sorted.filter(({ event }, at) => event.type !== 'gap' || sorted[at - 1]?.event.type !== 'gap');
}

/**
 * Finds where the first events begin. The times of older changes are unknown, and writes of keys under `config/` alone do not show that
 * anybody uses the store as a registry.
 */
function skipBacklog(findings: readonly Timed[], startRevision: number, nowMs: number): readonly Timed[] {
  const first = findings.findIndex(({ event: { type, revision }, writtenAt }) =>
    revision > startRevision
      ? type !== 'gap' && (type !== 'config' || writtenAt !== undefined)
      : nowMs - Date.parse(writtenAt ?? '') < BACKLOG.ms,
  );
  return first < 0 ? [] : findings.slice(first);
}
