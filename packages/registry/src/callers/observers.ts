/** Tracks which clients of this server call which service, and the revision that each has seen. */

import { getScheduler, LIMITS, Limiter } from '@muster/admission';
import { assert, type Clock, type Steps, setRecent, waitAtMost } from '@muster/base';
import {
  CALLER_RETURN_MS,
  isScopedToken,
  isServiceName,
  listPatterns,
  matchesPattern,
  type Observer,
  type ObserverList,
  type StillCalled,
  type SyncFrame,
  splitServiceName,
  type TrialFrame,
} from '@muster/contract';
import { type Credentials, identifyLogin } from '../store/login.ts';
import { CallerLogin, type Users } from './logins.ts';
import { mergeStillCalled } from './still-called.ts';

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
/** Requests with the same credentials share the search for their user for up to this long. */
const SHARED_LOGINS = { ms: 10_000, count: 1024 };
/** One server's report names at most this many observers. */
const NAMED_MAX = 100;

/** One step of a report looks at this many subscriptions. */
const STEP_ENTRIES = 512;

/** A report waits this long to learn whether new subscriptions are permitted. The server that has asked for the report waits longer. */
const VERDICT_MS = 200;

/** Tells whether a subscription's client may read the service. */
export type SubscriptionPermission = {
  /** Whether the store has let the subscription begin, so that the client may have a view of the service. */
  readonly mayHaveView: boolean;
  /** Asks the store whether the permission is denied. It resolves with false if the store gives no verdict, and never rejects. */
  isDenied(): Promise<boolean>;
};

/** A client on one socket. */
export type ObserverClient = Pick<Observer, 'client' | 'address'> & {
  /** Returns the services of a namespace that the client registers. */
  readonly registers?: (ns: string) => readonly string[];
  /** Returns the callers of a service that the client's reports have named, if they name callers. The client itself is ''. */
  readonly listNamedCallers?: (ns: string, service: string) => readonly string[] | undefined;
  /** Returns the draining instances of a service that the client has said it still calls. */
  listStillCalled?(ns: string, service: string): readonly StillCalled[];
  /** Tells the client which instances of a service are trying a new configuration, if it reports its calls to that service. */
  tellTrial?(frame: TrialFrame): void;
  /** If the client is an importer, this is its latest report on the callers in its own cluster. */
  readonly sync?: SyncFrame | undefined;
};

/** A client that registers instances. `onTrial` holds the frame's instances. */
export type Registrant = { tellOwnTrial(frame: TrialFrame, onTrial: ReadonlySet<string>): void };

/** The pattern of the services that a client follows. The client has its `token`, or else `credentials`. */
type Followed = {
  readonly ns: string;
  readonly name: string;
  readonly token?: string | undefined;
  readonly credentials?: Credentials | undefined;
};

/** An open subscription with `calls`. `service` is a pattern. */
type Calling = Pick<TrackedObserver, 'service' | 'client' | 'login'> & {
  /** False for a gRPC watch, whose client may or may not call the instances. */
  readonly isDeclared: boolean;
};

type TrackedObserver = {
  readonly service: string;
  readonly client: ObserverClient;
  readonly login: CallerLogin;
  /** Returns the revision up to which the client has seen everything. HTTP streams do not report one. */
  seen: (() => number) | undefined;
  lostAtMs: number | undefined;
  permission: SubscriptionPermission | undefined;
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
  'seen' | 'waiting' | 'unknown' | 'reconnecting' | 'linger' | 'stillCalled' | 'observers'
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
  readonly logins: Map<ObserverClient, CallerLogin>;
  /** Whether callers that the table does not know may be about to reconnect. */
  readonly reconnecting: boolean;
  /** Whether a client waits in a long poll of the service, or has looked the service up lately. */
  isPolled: boolean;
};

/** The client of every long poll. */
const POLLER: ObserverClient = { client: '', address: '' };

/**
 * Holds one entry for each subscription with `calls`. Acknowledgements cost nothing here, because `reports` polls for them. An open
 * subscription always gets an entry, since the limits on subscriptions bound their number. So no service can take the room of another
 * service.
 */
export class Observers {
  readonly clock: Clock;
  readonly #countMax: number;
  readonly #byService = new Map<string, Set<TrackedObserver>>();
  /** For each service, an entry for each instance whose key is watched here. */
  readonly #registrants = new Map<string, Set<{ readonly client: Registrant }>>();
  /** Disconnected clients, oldest first. */
  readonly #lost = new Set<TrackedObserver>();
  readonly #lostLimiter: Limiter;
  /** The time until which each service expects the return of callers that did not fit into `#lost`, earliest first. */
  readonly #expected = new Map<string, number>();
  readonly #users: Users | undefined;
  readonly #logins = new Map<string, CallerLogin>();
  /** When each service was last looked up, earliest first. */
  readonly #lookups = new Map<string, number>();
  /** The importers that have left, by namespace and cluster, earliest first. */
  readonly #lostImporters = new Map<
    string,
    { readonly ns: string; readonly cluster: string; readonly atMs: number }
  >();
  #allExpectedUntilMs = Number.NEGATIVE_INFINITY;

  /** `countMax` bounds the subscriptions to one service that a report looks at, and the disconnected subscriptions that are kept. */
  constructor(clock: Clock, countMax: number, users?: Users) {
    this.#users = users;
    this.clock = clock;
    this.#countMax = countMax;
    this.#lostLimiter = new Limiter({ ...LIMITS.lostObservers, capacity: countMax }, clock);
  }

  /** Records that any service may have callers which this table does not know, and which are about to reconnect. */
  expectCallers(): void {
    this.#allExpectedUntilMs = this.clock.nowMs() + CALLER_RETURN_MS;
  }

  /** Returns a client's login, or `undefined` for a scoped token. Any web page may have such a token, so it counts for nothing. */
  findLogin({ token, credentials }: Partial<Followed>): CallerLogin | undefined {
    const given = token ? { token } : credentials;
    if (given && 'token' in given && isScopedToken(given.token)) return undefined;
    const key = `${Math.floor(this.clock.nowMs() / SHARED_LOGINS.ms)} ${identifyLogin(given)}`;
    const known = this.#logins.get(key);
    // Credentials that have named no user may name one by now.
    if (!known || known.isRefused || known.user === '')
      setRecent(this.#logins, key, new CallerLogin(this.#users, given), SHARED_LOGINS.count);
    return this.#logins.get(key);
  }

  /** Makes drains linger for a client that has just been given the instances of a service, and will ask again. */
  noteLookup(followed: Followed, known?: CallerLogin): void {
    const key = toKey(followed.ns, followed.name);
    const nowMs = this.clock.nowMs();
    // A busy service is looked up very often, and moving it in the map costs more than checking its last time.
    if (nowMs - (this.#lookups.get(key) ?? Number.NEGATIVE_INFINITY) < POLLED_MS / 100) return;
    const note = (mayCall: boolean) => mayCall && setRecent(this.#lookups, key, nowMs, this.#countMax);
    checkCaller(known ?? this.findLogin(followed), followed, note);
  }

  /** Makes drains linger for a client that may read the service and waits for its next change. Call the result when the poll is answered. */
  addLongPoll(followed: Followed): () => void {
    const login = this.findLogin(followed);
    const leave = this.add(followed, POLLER);
    return () => {
      leave(false);
      this.noteLookup(followed, login);
    };
  }

  /**
   * Makes the drains of a service wait for a client until `seen` has reached the drain's revision. `name` is a pattern. Returns a
   * function that removes the entry; pass `true` to it if the client may go on calling.
   */
  add(
    followed: Followed,
    client: ObserverClient,
    seen?: () => number,
    permission?: SubscriptionPermission,
  ): (isLost: boolean) => void {
    const { ns, name } = followed;
    const login = this.findLogin(followed);
    if (!login) return () => {};
    this.#forgetLost();
    const entry: TrackedObserver = {
      service: toKey(ns, name),
      client,
      login,
      seen,
      lostAtMs: undefined,
      permission,
      verdict: undefined,
      isDenied: false,
    };
    const entries = this.#byService.get(entry.service) ?? new Set();
    this.#byService.set(entry.service, entries.add(entry));
    const leave = (isLost: boolean, mayCall: boolean) => {
      const cluster = mayCall && name === '*' && client.sync?.cluster;
      const atMs = this.clock.nowMs();
      if (cluster)
        setRecent(this.#lostImporters, toKey(ns, cluster), { ns, cluster, atMs }, LOST_IMPORTERS.count);
      if (isLost && mayCall) this.#lose(entry);
      else this.#forget(entry);
    };
    return (isLost) =>
      permission?.mayHaveView === false
        ? this.#forget(entry)
        : checkCaller(login, followed, (mayCall) => leave(isLost, mayCall));
  }

  /**
   * Answers questions in steps. Questions about the same service share one pass over its subscriptions.
   *
   * A subscription that has not begun may belong to a caller that comes back with an old view, or to a user who may not read the
   * service. The answers then wait for the store's verdict, and leave out only the subscriptions that the store denies. They wait for
   * unknown users likewise.
   */
  *reports(questions: readonly ObserverQuestion[]): Steps<ObserverReport[] | Promise<ObserverReport[]>> {
    this.#forgetLost();
    const known = new Map<string, TrackedObserver[]>();
    const verdicts: Promise<unknown>[] = [];
    for (const question of questions) {
      const key = identifyCallers(question);
      if (!known.has(key)) known.set(key, yield* this.#listEntries(question, verdicts));
      yield;
    }
    const rest = this.#conclude(questions, known);
    if (verdicts.length === 0) return yield* rest;
    return waitAtMost(this.clock, VERDICT_MS, Promise.all(verdicts)).then(() =>
      getScheduler(this.clock).run(rest, { connection: this }),
    );
  }

  /** Has a client told of the trials of a service in which it registers an instance. Returns a function that ends that. */
  addRegistrant(ns: string, service: string, client: Registrant): () => void {
    const key = toKey(ns, service);
    const entry = { client };
    const entries = this.#registrants.get(key) ?? new Set();
    this.#registrants.set(key, entries.add(entry));
    return () => {
      if (entries.delete(entry) && entries.size === 0) this.#registrants.delete(key);
    };
  }

  /** Passes a frame on to the connected clients that follow its service, or register one of its instances. */
  announceTrial(frame: TrialFrame): void {
    const entries = this.#registrants.get(toKey(frame.ns, frame.service)) ?? [];
    const registrants = new Set(Array.from(entries, ({ client }) => client));
    const onTrial = new Set(frame.instances);
    for (const client of registrants) client.tellOwnTrial(frame, onTrial);

    for (const name of listPatterns(frame.service))
      for (const { client, lostAtMs } of this.#byService.get(toKey(frame.ns, name)) ?? [])
        if (lostAtMs === undefined) client.tellTrial?.(frame);
  }

  /** Lists the open and permitted subscriptions of a namespace, service by service. It yields `undefined` for every other subscription. */
  *listCallings(ns: string): Generator<Calling | undefined> {
    const prefix = toKey(ns, '');
    for (const [key, entries] of this.#byService) {
      yield undefined;
      if (!key.startsWith(prefix)) continue;
      const service = key.slice(prefix.length);
      for (const { client, login, seen, lostAtMs, permission } of entries) {
        const isOpen = lostAtMs === undefined && permission?.mayHaveView !== false;
        const isListed = isOpen && client !== POLLER && login.isCallerOf(ns, service);
        yield isListed
          ? { service, client, login, isDeclared: (seen ?? permission) !== undefined }
          : undefined;
      }
    }
  }

  /** Lists the subscriptions that may count, and adds to `verdicts` the checks that they still need. */
  *#listEntries(
    { ns, service, isLocal }: ObserverQuestion,
    verdicts: Promise<unknown>[],
  ): Steps<TrackedObserver[]> {
    const entries = listPatterns(service).flatMap((name) => [
      ...(this.#byService.get(toKey(ns, name)) ?? []),
    ]);
    for (const [at, entry] of entries.entries()) {
      const { permission } = entry;
      const loading = entry.login.load();
      if (loading) verdicts.push(loading);
      if (permission?.mayHaveView === false)
        verdicts.push((entry.verdict ??= this.#checkPermission(entry, permission)));
      if (at % STEP_ENTRIES === 0) yield;
    }
    return isLocal ? entries.filter(({ client }) => !client.sync) : entries;
  }

  *#countCallers(
    { ns, service }: ObserverQuestion,
    entries: readonly TrackedObserver[],
  ): Steps<CallerCounts> {
    const now = this.clock.nowMs();
    const keys = listPatterns(service).map((pattern) => toKey(ns, pattern));
    const callers: CallerCounts = {
      importers: new Map(),
      clients: new Map(),
      gone: new Map(),
      silent: 0,
      skipped: 0,
      logins: new Map(),
      reconnecting: now < this.#allExpectedUntilMs || keys.some((key) => this.#expected.has(key)),
      isPolled: keys.some((key) => now - (this.#lookups.get(key) ?? Number.NEGATIVE_INFINITY) < POLLED_MS),
    };
    let counted = 0;
    for (const [at, entry] of entries.entries()) {
      if (at % STEP_ENTRIES === 0) yield;
      const { client, login, seen, lostAtMs = now, permission } = entry;
      const hasBegun = permission?.mayHaveView !== false;
      if (login.isCallerOf(ns, service) === false || (!hasBegun && entry.isDenied)) continue;
      if (client === POLLER) callers.isPolled = true;
      // Subscriptions that have not begun do not count against the limit, or they could crowd out the permitted subscriptions.
      else if (hasBegun && ++counted > this.#countMax) callers.skipped++;
      else {
        const upTo = hasBegun && client.sync ? countImporter(callers, entry, client.sync, service) : seen?.();
        const group = now - lostAtMs < LOST_MS ? callers.clients : callers.gone;
        if (upTo === undefined) callers.silent++;
        else group.set(client, Math.min(upTo, group.get(client) ?? upTo));
        callers.logins.set(client, login);
      }
    }
    return callers;
  }

  /** Asks the store for a verdict. The refusal of the subscription itself cannot be awaited, because its client can delay that by not reading. */
  async #checkPermission(entry: TrackedObserver, permission: SubscriptionPermission): Promise<void> {
    entry.isDenied = await permission.isDenied();
    entry.verdict = undefined;
  }

  *#conclude(
    questions: readonly ObserverQuestion[],
    entries: Map<string, TrackedObserver[]>,
  ): Steps<ObserverReport[]> {
    const known = new Map<string, CallerCounts>();
    const reports: ObserverReport[] = [];
    for (const question of questions) {
      const key = identifyCallers(question);
      if (!known.has(key)) known.set(key, yield* this.#countCallers(question, entries.get(key) ?? []));
      reports.push(this.#report(known.get(key) as CallerCounts, question));
      yield;
    }
    return reports;
  }

  #report(
    callers: CallerCounts,
    { ns, service, revision, named, isLocal }: ObserverQuestion,
  ): ObserverReport {
    const { clients, gone, silent, skipped, reconnecting, isPolled, importers } = callers;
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
          !isLocal && importer.ns === ns && this.clock.nowMs() - importer.atMs < LOST_IMPORTERS.ms,
      )
      .map(({ cluster }) => cluster);
    const observers = named ? listObservers(callers, ns, revision) : [];
    const stillCalled = named ? listStillCalled(callers, ns, service) : [];
    return {
      seen: clients.size - waiting,
      waiting,
      unknown,
      ...(reconnecting && { reconnecting }),
      ...((isPolled || silent + unsure.length > 0) && { linger: LINGER_SECONDS }),
      ...(importers.size + lost.length > 0 && { importers: { present: [...importers.keys()], lost } }),
      ...(stillCalled.length > 0 && { stillCalled }),
      observers,
    };
  }

  #lose(entry: TrackedObserver): void {
    this.#forgetLost();
    const now = this.clock.nowMs();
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

  #forget(entry: TrackedObserver): void {
    const entries = this.#byService.get(entry.service);
    if (entries?.delete(entry) && entries.size === 0) this.#byService.delete(entry.service);
  }

  #forgetLost(): void {
    const now = this.clock.nowMs();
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

/** Tells `then` whether a client may be a caller, at once unless the store is being asked for the client's user. */
function checkCaller(login: CallerLogin | undefined, { ns, name }: Followed, then: (is: boolean) => void) {
  const tell = () => then(login !== undefined && login.isCallerOf(ns, name) !== false);
  void (login?.load()?.then(tell) ?? tell());
}

/** Returns the services as which a client calls. A client's own claims count only while it has no user. */
export function listServices({ registers }: ObserverClient, ns: string, user?: string): readonly string[] {
  if (!user) return registers?.(ns) ?? [];
  const own = splitServiceName(user);
  return own.ns === ns && isServiceName(own.name) ? [own.name] : [];
}

/** Returns the revision that the callers behind an importer have seen. */
function countImporter(
  { importers }: CallerCounts,
  entry: TrackedObserver,
  sync: SyncFrame,
  service: string,
): number {
  const exceptions = sync.services.filter(({ name }) => matchesPattern(name, service));
  if (entry.lostAtMs === undefined) importers.set(sync.cluster, !exceptions.some(({ unknown }) => unknown));
  return Math.min(entry.seen?.() ?? 0, ...exceptions.flatMap(({ seen }) => seen ?? []));
}

function countBehind(clients: ReadonlyMap<ObserverClient, number>, revision: number): number {
  let count = 0;
  for (const upTo of clients.values()) if (upTo < revision) count++;
  return count;
}

function listStillCalled({ clients }: CallerCounts, ns: string, service: string): StillCalled[] {
  return mergeStillCalled(
    [...clients.keys()].flatMap((client) => client.listStillCalled?.(ns, service) ?? []),
  );
}

/** Clients that have not seen the revision come first. */
function listObservers({ clients, logins }: CallerCounts, ns: string, revision: number): Observer[] {
  const names: Observer[] = [];
  for (const seen of [false, true]) {
    for (const [observer, upTo] of clients) {
      if (names.length === NAMED_MAX) return names;
      if (upTo >= revision !== seen) continue;
      const { address } = observer;
      const user = logins.get(observer)?.user;
      const client = user ? `${user} (${observer.client})` : observer.client;
      const services = [...listServices(observer, ns, user)];
      names.push({ client, address, revision: upTo, seen, ...(services.length > 0 && { services }) });
    }
  }
  return names;
}

const toKey = (ns: string, service: string): string => `${ns}/${service}`;
const identifyCallers = ({ ns, service, isLocal }: ObserverQuestion) => `${toKey(ns, service)} ${isLocal}`;
