/** Who calls which service over the sockets of this gateway, and what they have seen of it. */
import { type Clock, Shares } from '@muster/base';
import type { Observer, ObserverList } from '@muster/contract';

/** A client whose connection broke may go on calling by what it knew. It is back within this, or has ended. */
const LOST_MS = 2_000;
/** Observers that one gateway names in an answer. */
const NAMED_MAX = 100;

/** A client on one socket. */
export type ObserverClient = Pick<Observer, 'client' | 'address'>;

type Entry = {
  readonly service: string;
  readonly client: ObserverClient;
  /** The revision up to which it has seen everything; `undefined` where it does not say. */
  seen: (() => number) | undefined;
};

export type ObserverQuestion = {
  readonly ns: string;
  readonly service: string;
  readonly revision: number;
  /** Whether it is to be said who they are, besides how many. */
  readonly named: boolean;
};

/** What one gateway knows. */
export type ObserverReport = Pick<ObserverList, 'seen' | 'waiting' | 'unknown' | 'observers'>;

/**
 * One entry for each subscription that says `calls`, and nothing is written anywhere when somebody acknowledges: what he has
 * seen is asked of his subscription when somebody wants to know.
 */
export class Observers {
  readonly #clock: Clock;
  readonly #places: Shares;
  readonly #byService = new Map<string, Set<Entry>>();
  /** In the order in which they are to be forgotten. */
  #lost: { readonly entry: Entry; readonly atMs: number }[] = [];
  /** Subscriptions that found no place. */
  #left = 0;

  constructor(clock: Clock, countMax: number) {
    this.#clock = clock;
    this.#places = new Shares(countMax);
  }

  /** `name` may be `*`. Call the result when it is over, with `true` where the client's connection broke. */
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

  report({ ns, service, revision, named }: ObserverQuestion): ObserverReport {
    this.#forgetLost();
    const clients = new Map<ObserverClient, number>();
    let silent = 0;
    for (const name of [service, '*']) {
      for (const { client, seen } of this.#byService.get(keyOf(ns, name)) ?? []) {
        if (seen) clients.set(client, Math.min(seen(), clients.get(client) ?? Number.POSITIVE_INFINITY));
        else silent++;
      }
    }
    let waiting = 0;
    for (const upTo of clients.values()) if (upTo < revision) waiting++;
    const unknown = [];
    if (silent > 0) unknown.push(`${silent} over event streams, which acknowledge nothing`);
    if (this.#left > 0) unknown.push(`${this.#left} for whom there was no place in the table`);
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

/** First those who have not seen it. */
function namesOf(clients: ReadonlyMap<ObserverClient, number>, revision: number): Observer[] {
  const all = [...clients].map(([client, upTo]) => ({ ...client, revision: upTo, seen: upTo >= revision }));
  return [...all.filter(({ seen }) => !seen), ...all.filter(({ seen }) => seen)].slice(0, NAMED_MAX);
}

const keyOf = (ns: string, service: string): string => `${ns}/${service}`;
