/** Tracks which clients of this gateway call which service, and the revision that each has seen. */
import { type Clock, Shares, type Steps } from '@muster/base';
import { CALLER_RETURN_MS, type Observer, type ObserverList } from '@muster/contract';

/**
 * A disconnected client may keep calling from its stale view, so drains wait this long for it. It has then most likely
 * died or moved, but it counts as unknown until `CALLER_RETURN_MS` have passed.
 */
const LOST_MS = 2_000;
/** One gateway's report names at most this many observers. */
const NAMED_MAX = 100;

/** One step of a report looks at this many subscriptions. */
const STEP_ENTRIES = 512;

/** A client on one socket. */
export type ObserverClient = Pick<Observer, 'client' | 'address'>;

type Entry = {
  readonly service: string;
  readonly client: ObserverClient;
  /** Returns the revision up to which the client has seen everything. HTTP streams do not report one. */
  seen: (() => number) | undefined;
  lostAtMs: number | undefined;
};

export type ObserverQuestion = {
  readonly ns: string;
  readonly service: string;
  readonly revision: number;
  /** Lists the observers as well as counting them. */
  readonly named: boolean;
};

export type ObserverReport = Pick<
  ObserverList,
  'seen' | 'waiting' | 'unknown' | 'reconnecting' | 'observers'
>;

type Callers = {
  /** The revision that each client has seen. */
  readonly clients: Map<ObserverClient, number>;
  /** The same for those that have been disconnected for more than `LOST_MS`. */
  readonly gone: Map<ObserverClient, number>;
  /** The number of subscriptions that acknowledge nothing. */
  silent: number;
  /** The number of subscriptions beyond the limit, which were not looked at. */
  skipped: number;
};

/**
 * Holds one entry per subscription with `calls`. Acknowledgements cost nothing here: `reports` polls for them. Open
 * subscriptions always get an entry, since their own limits bound them, so no service can take the room of another.
 */
export class Observers {
  readonly #clock: Clock;
  readonly #countMax: number;
  readonly #byService = new Map<string, Set<Entry>>();
  /** Disconnected clients, oldest first. */
  readonly #lost = new Set<Entry>();
  readonly #lostPlaces: Shares;
  /** Until when each service expects callers that did not fit into `#lost`, earliest first. */
  readonly #expected = new Map<string, number>();
  #allExpectedUntilMs = Number.NEGATIVE_INFINITY;

  /** `countMax` bounds the subscriptions to one name that a report looks at, and the disconnected ones that are kept. */
  constructor(clock: Clock, countMax: number) {
    this.#clock = clock;
    this.#countMax = countMax;
    this.#lostPlaces = new Shares(countMax, (service) => service);
  }

  /** Records that any service may have callers which this table does not know, and which are about to reconnect. */
  expectCallers(): void {
    this.#allExpectedUntilMs = this.#clock.nowMs() + CALLER_RETURN_MS;
  }

  /** `name` may be `*`. Returns a function that removes the entry; pass `true` if the client may go on calling. */
  add(
    { ns, name }: { readonly ns: string; readonly name: string },
    client: ObserverClient,
    seen?: () => number,
  ): (isLost: boolean) => void {
    this.#forgetLost();
    const entry: Entry = { service: keyOf(ns, name), client, seen, lostAtMs: undefined };
    const entries = this.#byService.get(entry.service) ?? new Set();
    this.#byService.set(entry.service, entries.add(entry));
    return (isLost) => (isLost ? this.#lose(entry) : this.#forget(entry));
  }

  /** Answers questions in steps. Those about one service share one look at its subscriptions. */
  *reports(questions: readonly ObserverQuestion[]): Steps<ObserverReport[]> {
    this.#forgetLost();
    const known = new Map<string, Callers>();
    const reports: ObserverReport[] = [];
    for (const question of questions) {
      const key = keyOf(question.ns, question.service);
      const callers = known.get(key) ?? (yield* this.#callersOf(question));
      known.set(key, callers);
      reports.push(this.#report(callers, question));
      yield;
    }
    return reports;
  }

  *#callersOf({ ns, service }: ObserverQuestion): Steps<Callers> {
    const callers: Callers = { clients: new Map(), gone: new Map(), silent: 0, skipped: 0 };
    const now = this.#clock.nowMs();
    for (const name of [service, '*']) {
      const entries = this.#byService.get(keyOf(ns, name)) ?? new Set();
      let count = 0;
      for (const { client, seen, lostAtMs = now } of entries) {
        if (count === this.#countMax) {
          callers.skipped += Math.max(1, entries.size - count);
          break;
        }
        const group = now - lostAtMs < LOST_MS ? callers.clients : callers.gone;
        if (seen) group.set(client, Math.min(seen(), group.get(client) ?? Number.POSITIVE_INFINITY));
        else callers.silent++;
        if (++count % STEP_ENTRIES === 0) yield;
      }
    }
    return callers;
  }

  #report({ clients, gone, silent, skipped }: Callers, question: ObserverQuestion): ObserverReport {
    const { ns, service, revision, named } = question;
    const waiting = countBehind(clients, revision);
    const goneBehind = countBehind(gone, revision);
    const reconnecting =
      this.#clock.nowMs() < this.#allExpectedUntilMs ||
      [service, '*'].some((name) => this.#expected.has(keyOf(ns, name)));
    const unknown = [];
    if (silent > 0) unknown.push(`${silent} over event streams, which acknowledge nothing`);
    if (skipped > 0) unknown.push(`${skipped} beyond the ${this.#countMax} subscriptions that are checked`);
    if (goneBehind > 0) unknown.push(`${goneBehind} that lost the connection before seeing the change`);
    if (reconnecting) unknown.push('callers that may still be reconnecting');
    const observers = named ? namesOf(clients, revision) : [];
    return {
      seen: clients.size - waiting,
      waiting,
      unknown,
      ...(reconnecting && { reconnecting }),
      observers,
    };
  }

  #lose(entry: Entry): void {
    this.#forgetLost();
    const now = this.#clock.nowMs();
    const { service, seen } = entry;
    if (this.#lostPlaces.hasRoom(service)) {
      const last = seen?.();
      if (last !== undefined) entry.seen = () => last;
      entry.lostAtMs = now;
      this.#lostPlaces.take(service);
      this.#lost.add(entry);
      return;
    }
    // Without room for the client, less is remembered: its service, or at last only that there was somebody.
    this.#forget(entry);
    this.#expected.delete(service);
    if (this.#expected.size < this.#countMax) this.#expected.set(service, now + CALLER_RETURN_MS);
    else this.expectCallers();
  }

  #forget(entry: Entry): void {
    const entries = this.#byService.get(entry.service);
    if (entries?.delete(entry) && entries.size === 0) this.#byService.delete(entry.service);
  }

  #forgetLost(): void {
    const now = this.#clock.nowMs();
    for (const entry of this.#lost) {
      if (now - (entry.lostAtMs ?? now) < CALLER_RETURN_MS) break;
      this.#lost.delete(entry);
      this.#lostPlaces.leave(entry.service);
      this.#forget(entry);
    }
    for (const [service, untilMs] of this.#expected) {
      if (now < untilMs) break;
      this.#expected.delete(service);
    }
  }
}

function countBehind(clients: ReadonlyMap<ObserverClient, number>, revision: number): number {
  let count = 0;
  for (const upTo of clients.values()) if (upTo < revision) count++;
  return count;
}

/** Clients that have not seen the revision come first. */
function namesOf(clients: ReadonlyMap<ObserverClient, number>, revision: number): Observer[] {
  const names: Observer[] = [];
  for (const seen of [false, true]) {
    for (const [client, upTo] of clients) {
      if (names.length === NAMED_MAX) return names;
      if (upTo >= revision === seen) names.push({ ...client, revision: upTo, seen });
    }
  }
  return names;
}

const keyOf = (ns: string, service: string): string => `${ns}/${service}`;
