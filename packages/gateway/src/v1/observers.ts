/** Tracks which clients of this gateway call which service, and the revision that each has seen. */
import { type Clock, Shares, type Steps } from '@muster/base';
import type { Observer, ObserverList } from '@muster/contract';

/** A disconnected client may keep calling from its stale view, so it stays listed this long while it reconnects. */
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
};

export type ObserverQuestion = {
  readonly ns: string;
  readonly service: string;
  readonly revision: number;
  /** Lists the observers as well as counting them. */
  readonly named: boolean;
};

export type ObserverReport = Pick<ObserverList, 'seen' | 'waiting' | 'unknown' | 'observers'>;

/** The revision that each client of a service has seen, and the number of subscriptions that do not tell. */
type Callers = { readonly clients: Map<ObserverClient, number>; silent: number };

/** Holds one entry per subscription with `calls`. Acknowledgements cost nothing here: `reports` polls for them. */
export class Observers {
  readonly #clock: Clock;
  readonly #places: Shares;
  readonly #byService = new Map<string, Set<Entry>>();
  /** Disconnected clients, oldest first. */
  #lost: { readonly entry: Entry; readonly atMs: number }[] = [];
  /** The number of subscriptions that did not fit into the table. */
  #left = 0;

  constructor(clock: Clock, countMax: number) {
    this.#clock = clock;
    this.#places = new Shares(countMax);
  }

  /** `name` may be `*`. Returns a function that removes the entry; pass `true` if the connection broke. */
  add(
    { ns, name }: { readonly ns: string; readonly name: string },
    client: ObserverClient,
    seen?: () => number,
  ): (isLost: boolean) => void {
    this.#forgetLost();
    if (!this.#places.hasRoom(client.address)) {
      this.#left++;
      return () => this.#left--;
    }
    this.#places.take(client.address);
    const entry: Entry = { service: keyOf(ns, name), client, seen };
    const entries = this.#byService.get(entry.service) ?? new Set();
    this.#byService.set(entry.service, entries.add(entry));
    return (isLost) => {
      if (!isLost || !entry.seen) return this.#forget(entry);
      const last = entry.seen();
      entry.seen = () => last;
      this.#forgetLost();
      this.#lost.push({ entry, atMs: this.#clock.nowMs() });
    };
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
    const callers: Callers = { clients: new Map(), silent: 0 };
    const { clients } = callers;
    let count = 0;
    for (const name of [service, '*']) {
      for (const { client, seen } of this.#byService.get(keyOf(ns, name)) ?? []) {
        if (seen) clients.set(client, Math.min(seen(), clients.get(client) ?? Number.POSITIVE_INFINITY));
        else callers.silent++;
        if (++count % STEP_ENTRIES === 0) yield;
      }
    }
    return callers;
  }

  #report({ clients, silent }: Callers, { revision, named }: ObserverQuestion): ObserverReport {
    let waiting = 0;
    for (const upTo of clients.values()) if (upTo < revision) waiting++;
    const unknown = [];
    if (silent > 0) unknown.push(`${silent} over event streams, which acknowledge nothing`);
    if (this.#left > 0) unknown.push(`${this.#left} that did not fit into the table of observers`);
    const observers = named ? namesOf(clients, revision) : [];
    return { seen: clients.size - waiting, waiting, unknown, observers };
  }

  #forget(entry: Entry): void {
    const entries = this.#byService.get(entry.service);
    if (!entries?.delete(entry)) return;
    this.#places.leave(entry.client.address);
    if (entries.size === 0) this.#byService.delete(entry.service);
  }

  #forgetLost(): void {
    const now = this.#clock.nowMs();
    const kept = this.#lost.findIndex(({ atMs }) => now - atMs < LOST_MS);
    for (const { entry } of this.#lost.splice(0, kept < 0 ? this.#lost.length : kept)) this.#forget(entry);
  }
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
