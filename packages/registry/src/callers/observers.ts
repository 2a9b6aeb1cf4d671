/** Tracks which clients of this server call which service, and the revision that each has seen. */

import { getScheduler, LIMITS, Limiter } from '@muster/admission';
import { assert, type Clock, type Steps, setRecent, waitAtMost } from '@muster/base';
import {
  CALLER_RETURN_MS,
  isScopedToken,
  type Observer,
  type ObserverList,
  type SyncFrame,
} from '@muster/contract';

/**
 * A disconnected client may keep calling from its stale view, so drains wait this long for it. After that, the client has most likely
 * died or moved to another server, but it counts as unknown until `CALLER_RETURN_MS` have passed.
 */
const LOST_MS = 2_000;
/** A service counts as polled for this long after its last lookup. */
const POLLED_MS = 10_000;
/**
 * Callers that acknowledge nothing need this long to turn to other instances. Proxies ask DNS every second or two, and Traefik applies
 * changes every two seconds.
 */
const LINGER_SECONDS = 3;
/** The callers in a cluster whose importer has left count as unknown for this long. */
const LOST_IMPORTERS = { ms: 3_600_000, count: 64 };
/** One server's report names at most this many observers. */
const NAMED_MAX = 100;

/** One step of a report looks at this many subscriptions. */
const STEP_ENTRIES = 512;

/** A report waits this long to learn whether new subscriptions are permitted. The server that has asked for the report waits longer. */
const VERDICT_MS = 200;

/** Tells whether a subscription's client may read the service. */
export type Permission = {
  /** Whether the store has let the subscription begin, so that the client may have a view of the service. */
  readonly mayHaveView: boolean;
  /** Asks the store whether the permission is denied. It resolves with false if the store gives no verdict, and never rejects. */
  isDenied(): Promise<boolean>;
};

/** A client on one socket. */
export type ObserverClient = Pick<Observer, 'client' | 'address'> & {
  /** Returns the services of a namespace that the client registers. */
  readonly registers?: (ns: string) => readonly string[];
  /** If the client is an importer, this is its latest report on the callers in its own cluster. */
  readonly sync?: SyncFrame | undefined;
};

/** The service that a client follows, which may be `*`, and the client's token. */
type Followed = { readonly ns: string; readonly name: string; readonly token?: string | undefined };

/** An open subscription with `calls`. `service` may be `*`. */
type Calling = {
  readonly service: string;
  readonly client: ObserverClient;
  /** False for a gRPC watch, whose client may or may not call the instances. */
  readonly isDeclared: boolean;
};

type Entry = {
  readonly service: string;
  readonly client: ObserverClient;
  /** Returns the revision up to which the client has seen everything. HTTP streams do not report one. */
  seen: (() => number) | undefined;
  lostAtMs: number | undefined;
  permission: Permission | undefined;
  /** The check of the permission, while it is under way. */
  verdict: Promise<void> | undefined;
  /** The store's latest verdict. It no longer matters once the subscription has begun. */
  isDenied: boolean;
};

export type ObserverQuestion = {
  readonly ns: string;
  readonly service: string;
  readonly revision: number;
  /** Whether the report lists the observers as well as counting them. */
  readonly named: boolean;
  /** Leaves out importers. Two clusters that import each other would otherwise wait for each other. */
  readonly isLocal?: boolean;
};

export type ObserverReport = Pick<
  ObserverList,
  'seen' | 'waiting' | 'unknown' | 'reconnecting' | 'linger' | 'observers'
> & {
  /** The ids of the clusters whose importers are connected to this server, and the ids of the clusters whose importers have left. */
  readonly importers?: { readonly present: readonly string[]; readonly lost: readonly string[] };
};

type CallerCounts = {
  /** The importing clusters, each with whether all of its callers are known. */
  readonly importers: Map<string, boolean>;
  /** The revision that each client has seen. */
  readonly clients: Map<ObserverClient, number>;
  /** The revision that each client has seen, for clients that have been disconnected for more than `LOST_MS`. */
  readonly gone: Map<ObserverClient, number>;
  /** The number of subscriptions that acknowledge nothing. */
  silent: number;
  /** The number of subscriptions beyond the limit, which were not looked at. */
  skipped: number;
  /** The subscriptions that have not begun yet, each with the revision that its client has seen. */
  readonly doubtful: Map<Entry, number | undefined>;
  /** Whether callers that the table does not know may be about to reconnect. */
  readonly reconnecting: boolean;
  /** Whether a client waits in a long poll of the service, or has looked the service up lately. */
  readonly isPolled: boolean;
};

/**
 * Holds one entry for each subscription with `calls`. Acknowledgements cost nothing here, because `reports` polls for them. An open
 * subscription always gets an entry, since the limits on subscriptions bound their number. So no service can take the room of another
 * service.
 */
export class Observers {
  readonly #clock: Clock;
  readonly #countMax: number;
  readonly #byService = new Map<string, Set<Entry>>();
  /** Disconnected clients, oldest first. */
  readonly #lost = new Set<Entry>();
  readonly #lostLimiter: Limiter;
  /** The time until which each service expects the return of callers that did not fit into `#lost`, earliest first. */
  readonly #expected = new Map<string, number>();
  /** The number of long polls that each service has. */
  readonly #polls = new Map<string, number>();
  /** When each service was last looked up, earliest first. */
  readonly #lookups = new Map<string, number>();
  /** The importers that have left, by namespace and cluster, earliest first. */
  readonly #lostImporters = new Map<
    string,
    { readonly ns: string; readonly cluster: string; readonly atMs: number }
  >();
  #allExpectedUntilMs = Number.NEGATIVE_INFINITY;

  /** `countMax` bounds the subscriptions to one service that a report looks at, and the disconnected subscriptions that are kept. */
  constructor(clock: Clock, countMax: number) {
    this.#clock = clock;
    this.#countMax = countMax;
    this.#lostLimiter = new Limiter({ ...LIMITS.lostObservers, capacity: countMax }, clock);
  }

  /** Records that any service may have callers which this table does not know, and which are about to reconnect. */
  expectCallers(): void {
    this.#allExpectedUntilMs = this.#clock.nowMs() + CALLER_RETURN_MS;
  }

  /** Makes drains linger for a client that has just been given the instances of a service, and will ask again. */
  noteLookup({ ns, name, token }: Followed): void {
    if (isScopedToken(token)) return;
    const [key, nowMs] = [toKey(ns, name), this.#clock.nowMs()];
    // A busy service is looked up very often, and moving it in the map costs more than checking its last time.
    if (nowMs - (this.#lookups.get(key) ?? Number.NEGATIVE_INFINITY) >= POLLED_MS / 100)
      setRecent(this.#lookups, key, nowMs, this.#countMax);
  }

  /** Makes drains linger for a client that may read the service and waits for its next change. Call the result when the poll is answered. */
  addLongPoll(followed: Followed): () => void {
    if (isScopedToken(followed.token)) return () => {};
    const key = toKey(followed.ns, followed.name);
    this.#polls.set(key, (this.#polls.get(key) ?? 0) + 1);
    return () => {
      const left = (this.#polls.get(key) as number) - 1;
      if (left > 0) this.#polls.set(key, left);
      else this.#polls.delete(key);
      this.noteLookup(followed);
    };
  }

  /**
   * Makes the drains of a service wait for a client until `seen` has reached the drain's revision. `name` may be `*`. Returns a
   * function that removes the entry; pass `true` to it if the client may go on calling.
   */
  add(
    { ns, name, token }: Followed,
    client: ObserverClient,
    seen?: () => number,
    permission?: Permission,
  ): (isLost: boolean) => void {
    // Any web page may have a scoped token, and must not hold up a drain.
    if (isScopedToken(token)) return () => {};
    this.#forgetLost();
    const entry: Entry = {
      service: toKey(ns, name),
      client,
      seen,
      lostAtMs: undefined,
      permission,
      verdict: undefined,
      isDenied: false,
    };
    const entries = this.#byService.get(entry.service) ?? new Set();
    this.#byService.set(entry.service, entries.add(entry));
    return (isLost) => {
      const mayHaveView = permission?.mayHaveView !== false;
      const cluster = mayHaveView && name === '*' && client.sync?.cluster;
      if (cluster)
        setRecent(
          this.#lostImporters,
          toKey(ns, cluster),
          { ns, cluster, atMs: this.#clock.nowMs() },
          LOST_IMPORTERS.count,
        );
      if (isLost && mayHaveView) this.#lose(entry);
      else this.#forget(entry);
    };
  }

  /**
   * Answers questions in steps. Questions about the same service share one pass over its subscriptions.
   *
   * A subscription that has not begun may belong to a caller that comes back with an old view, or to a user who may not read the
   * service. The answers then wait for the store's verdict, and leave out only the subscriptions that the store denies.
   */
  *reports(questions: readonly ObserverQuestion[]): Steps<ObserverReport[] | Promise<ObserverReport[]>> {
    this.#forgetLost();
    const known = new Map<string, CallerCounts>();
    const verdicts: Promise<void>[] = [];
    for (const question of questions) {
      const key = identifyCallers(question);
      if (!known.has(key)) known.set(key, yield* this.#collectCallers(question, verdicts));
      yield;
    }
    const rest = this.#conclude(questions, known);
    if (verdicts.length === 0) return yield* rest;
    return waitAtMost(this.#clock, VERDICT_MS, Promise.all(verdicts)).then(() =>
      getScheduler(this.#clock).run(rest, { connection: this }),
    );
  }

  /** Lists the open and permitted subscriptions of a namespace, service by service. It yields `undefined` for every other subscription. */
  *listCallings(ns: string): Generator<Calling | undefined> {
    const prefix = toKey(ns, '');
    for (const [key, entries] of this.#byService) {
      yield undefined;
      if (!key.startsWith(prefix)) continue;
      const service = key.slice(prefix.length);
      for (const { client, seen, lostAtMs, permission } of entries) {
        const isOpen = lostAtMs === undefined && permission?.mayHaveView !== false;
        yield isOpen ? { service, client, isDeclared: (seen ?? permission) !== undefined } : undefined;
      }
    }
  }

  *#collectCallers(
    { ns, service, isLocal }: ObserverQuestion,
    verdicts: Promise<void>[],
  ): Steps<CallerCounts> {
    const now = this.#clock.nowMs();
    const keys = [toKey(ns, service), toKey(ns, '*')];
    const callers: CallerCounts = {
      importers: new Map(),
      clients: new Map(),
      gone: new Map(),
      silent: 0,
      skipped: 0,
      doubtful: new Map(),
      reconnecting: now < this.#allExpectedUntilMs || keys.some((key) => this.#expected.has(key)),
      isPolled: keys.some(
        (key) =>
          this.#polls.has(key) || now - (this.#lookups.get(key) ?? Number.NEGATIVE_INFINITY) < POLLED_MS,
      ),
    };
    for (const key of keys) {
      const entries = this.#byService.get(key) ?? new Set();
      let counted = 0;
      let looked = 0;
      for (const entry of entries) {
        if (counted === this.#countMax) {
          callers.skipped += Math.max(1, entries.size - looked);
          break;
        }
        const { client, seen, lostAtMs = now, permission } = entry;
        if (isLocal && client.sync) continue;
        // Subscriptions that have not begun do not count against the limit, or they could crowd out the permitted subscriptions.
        if (permission && !permission.mayHaveView) {
          callers.doubtful.set(entry, seen?.());
          verdicts.push((entry.verdict ??= this.#checkPermission(entry, permission)));
        } else {
          count(
            callers,
            now - lostAtMs < LOST_MS ? callers.clients : callers.gone,
            client,
            client.sync ? countImporter(callers, entry, client.sync, service) : seen?.(),
          );
          counted++;
        }
        if (++looked % STEP_ENTRIES === 0) yield;
      }
    }
    return callers;
  }

  /** Asks the store for a verdict. The refusal of the subscription itself cannot be awaited, because its client can delay that by not reading. */
  async #checkPermission(entry: Entry, permission: Permission): Promise<void> {
    entry.isDenied = await permission.isDenied();
    entry.verdict = undefined;
  }

  *#conclude(
    questions: readonly ObserverQuestion[],
    known: ReadonlyMap<string, CallerCounts>,
  ): Steps<ObserverReport[]> {
    for (const callers of known.values()) {
      let looked = 0;
      for (const [{ client, isDenied }, seen] of callers.doubtful) {
        if (!isDenied) count(callers, callers.clients, client, seen);
        if (++looked % STEP_ENTRIES === 0) yield;
      }
    }
    const reports: ObserverReport[] = [];
    for (const question of questions) {
      reports.push(this.#report(known.get(identifyCallers(question)) as CallerCounts, question));
      yield;
    }
    return reports;
  }

  #report(
    { clients, gone, silent, skipped, reconnecting, isPolled, importers }: CallerCounts,
    { ns, revision, named, isLocal }: ObserverQuestion,
  ): ObserverReport {
    const waiting = countBehind(clients, revision);
    const goneBehind = countBehind(gone, revision);
    const unknown = [];
    if (silent > 0) unknown.push(`${silent} over event streams or gRPC, which acknowledge nothing`);
    if (isPolled) unknown.push("callers that use DNS, Consul's API or long polls, which acknowledge nothing");
    if (skipped > 0) unknown.push(`${skipped} beyond the ${this.#countMax} subscriptions that are checked`);
    if (goneBehind > 0) unknown.push(`${goneBehind} that lost the connection before seeing the change`);
    if (reconnecting) unknown.push('callers that may still be reconnecting');
    const unsure = [...importers].filter(([, isKnown]) => !isKnown);
    for (const [id] of unsure)
      unknown.push(`callers in the importing cluster ${id} that have acknowledged nothing`);
    const lost = [...this.#lostImporters.values()]
      .filter(
        (importer) =>
          !isLocal && importer.ns === ns && this.#clock.nowMs() - importer.atMs < LOST_IMPORTERS.ms,
      )
      .map(({ cluster }) => cluster);
    const observers = named ? listObservers(clients, ns, revision) : [];
    return {
      seen: clients.size - waiting,
      waiting,
      unknown,
      ...(reconnecting && { reconnecting }),
      ...((isPolled || silent + unsure.length > 0) && { linger: LINGER_SECONDS }),
      ...(importers.size + lost.length > 0 && { importers: { present: [...importers.keys()], lost } }),
      observers,
    };
  }

  #lose(entry: Entry): void {
    this.#forgetLost();
    const now = this.#clock.nowMs();
    const { service, seen } = entry;
    if (this.#lostLimiter.admits(service)) {
      const last = seen?.();
      if (last !== undefined) entry.seen = () => last;
      entry.lostAtMs = now;
      entry.permission = undefined;
      this.#lostLimiter.take(service);
      this.#lost.add(entry);
      return;
    }
    // Without room for the client, only its service is remembered. Without room for that either, every service expects callers.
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
      this.#lostLimiter.release(entry.service);
      this.#forget(entry);
    }
    assert(this.#lost.size === this.#lostLimiter.used, 'each lost observer holds one place in the limiter');
    for (const [service, untilMs] of this.#expected) {
      if (now < untilMs) break;
      this.#expected.delete(service);
    }
  }
}

function count(
  callers: CallerCounts,
  group: CallerCounts['clients'],
  client: ObserverClient,
  seen: number | undefined,
): void {
  if (seen === undefined) callers.silent++;
  else group.set(client, Math.min(seen, group.get(client) ?? Number.POSITIVE_INFINITY));
}

/** Returns the revision that the callers behind an importer have seen. */
function countImporter({ importers }: CallerCounts, entry: Entry, sync: SyncFrame, service: string): number {
  const exceptions = sync.services.filter(({ name }) => name === service || name === '*');
  if (entry.lostAtMs === undefined) importers.set(sync.cluster, !exceptions.some(({ unknown }) => unknown));
  return Math.min(entry.seen?.() ?? 0, ...exceptions.flatMap(({ seen }) => seen ?? []));
}

function countBehind(clients: ReadonlyMap<ObserverClient, number>, revision: number): number {
  let count = 0;
  for (const upTo of clients.values()) if (upTo < revision) count++;
  return count;
}

/** Clients that have not seen the revision come first. */
function listObservers(
  clients: ReadonlyMap<ObserverClient, number>,
  ns: string,
  revision: number,
): Observer[] {
  const names: Observer[] = [];
  for (const seen of [false, true]) {
    for (const [{ client, address, registers }, upTo] of clients) {
      if (names.length === NAMED_MAX) return names;
      if (upTo >= revision !== seen) continue;
      const services = [...(registers?.(ns) ?? [])];
      names.push({ client, address, revision: upTo, seen, ...(services.length > 0 && { services }) });
    }
  }
  return names;
}

const toKey = (ns: string, service: string): string => `${ns}/${service}`;
const identifyCallers = ({ ns, service, isLocal }: ObserverQuestion) => `${toKey(ns, service)} ${isLocal}`;
