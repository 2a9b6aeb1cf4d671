/** Tracks which clients of this server call which service, and the revision that each has seen. */

import { getScheduler, LIMITS, Limiter } from '@muster/admission';
import { assert, type Clock, type Steps, setRecent, waitAtMost } from '@muster/base';
import { CALLER_RETURN_MS, isScopedToken, listPatterns, type TrialFrame } from '@muster/contract';
import { Absences, POLLING_MS } from '../presence/absences.ts';
import { ExpectedClients } from '../presence/expected-clients.ts';
import { type Credentials, identifyLogin } from '../store/login.ts';
import { CallerLogin, type Users } from './logins.ts';
import {
  type ObserverClient,
  POLLER,
  type SubscriptionPermission,
  type TrackedObserver,
} from './observer.ts';
import {
  type AbsentCallers,
  buildReport,
  type CallerCounts,
  countCallers,
  type ObserverQuestion,
  type ObserverReport,
  STEP_ENTRIES,
} from './observer-report.ts';

/** The callers in a cluster whose importer has left count as unknown for this long. */
const LOST_IMPORTERS = { memoryMs: 3_600_000, countMax: 64 };
/** Requests with the same credentials share the search for their user for up to this long. */
const SHARED_LOGINS = { ms: 10_000, count: 1024 };

/** A report waits this long to learn whether new subscriptions are permitted. The server that has asked for the report waits longer. */
const VERDICT_MS = 200;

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
  readonly #users: Users | undefined;
  readonly #logins = new Map<string, CallerLogin>();
  /** The subscriptions whose connection has broken. */
  readonly #lost: Absences<TrackedObserver>;
  readonly #lostLimiter: Limiter;
  /** The services with callers that did not fit into `#lost`. */
  readonly #overflowed: Absences<string>;
  /** The services that have been looked up. */
  readonly #lookups: Absences<string>;
  /** The importers that have left, by namespace and cluster. */
  readonly #lostImporters: Absences<string, { readonly ns: string; readonly cluster: string }>;
  readonly #expected: ExpectedClients;

  /** `countMax` bounds the subscriptions to one service that a report looks at, and the disconnected subscriptions that are kept. */
  constructor(clock: Clock, countMax: number, users?: Users) {
    this.#users = users;
    this.clock = clock;
    this.#countMax = countMax;
    this.#lostLimiter = new Limiter({ ...LIMITS.lostObservers, capacity: countMax }, clock);
    const returning = { memoryMs: CALLER_RETURN_MS, countMax };
    this.#lost = new Absences(clock, { ...returning, onForget: (entry) => this.#forgetLost(entry) });
    this.#overflowed = new Absences(clock, returning);
    this.#lookups = new Absences(clock, { memoryMs: POLLING_MS, countMax });
    this.#lostImporters = new Absences(clock, LOST_IMPORTERS);
    this.#expected = new ExpectedClients(clock);
  }

  /** Records that any service may have callers which this table does not know, and which are about to reconnect. */
  expectCallers(): void {
    this.#expected.expect();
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
    // A busy service is looked up very often, and moving it in the map costs more than checking its last time.
    const last = this.#lookups.get(key);
    if (last && this.clock.nowMs() - last.sinceMs < POLLING_MS / 100) return;
    const note = (mayCall: boolean) => mayCall && this.#lookups.add(key);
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
    this.#lost.sweep();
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
      if (cluster) this.#lostImporters.add(toKey(ns, cluster), { ns, cluster });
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
    for (const absences of [this.#lost, this.#overflowed, this.#lookups, this.#lostImporters])
      absences.sweep();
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
      const callers =
        known.get(key) ??
        (yield* countCallers(question, entries.get(key) ?? [], this.#countMax, this.clock.nowMs()));
      known.set(key, callers);
      reports.push(buildReport(question, callers, this.#describeAbsent(question)));
      yield;
    }
    return reports;
  }

  /** Tells what is known of a service's callers apart from their subscriptions. */
  #describeAbsent({ ns, service, isLocal }: ObserverQuestion): AbsentCallers {
    const keys = listPatterns(service).map((pattern) => toKey(ns, pattern));
    const importers = isLocal ? [] : this.#lostImporters.list().map(([, { detail }]) => detail);
    return {
      reconnecting: this.#expected.areExpected || keys.some((key) => this.#overflowed.has(key)),
      isPolled: keys.some((key) => this.#lookups.has(key)),
      lostImporters: importers.filter((importer) => importer.ns === ns).map(({ cluster }) => cluster),
    };
  }

  #lose(entry: TrackedObserver): void {
    this.#lost.sweep();
    const { service, seen } = entry;
    if (this.#lostLimiter.admits(service)) {
      const last = seen?.();
      if (last !== undefined) entry.seen = () => last;
      entry.lostAtMs = this.clock.nowMs();
      entry.permission = undefined;
      this.#lostLimiter.take(service);
      this.#lost.add(entry);
      return;
    }
    // Without room for the client, only its service is remembered. Without room for that either, every service expects callers.
    this.#forget(entry);
    this.#overflowed.sweep();
    this.#overflowed.delete(service);
    if (this.#overflowed.size < this.#countMax) this.#overflowed.add(service);
    else this.expectCallers();
  }

  #forget(entry: TrackedObserver): void {
    const entries = this.#byService.get(entry.service);
    if (entries?.delete(entry) && entries.size === 0) this.#byService.delete(entry.service);
  }

  #forgetLost(entry: TrackedObserver): void {
    this.#lostLimiter.release(entry.service);
    this.#forget(entry);
    assert(this.#lost.size === this.#lostLimiter.used, 'each lost observer holds one place in the limiter');
  }
}

/** Tells `then` whether a client may be a caller, at once unless the store is being asked for the client's user. */
function checkCaller(login: CallerLogin | undefined, { ns, name }: Followed, then: (is: boolean) => void) {
  const tell = () => then(login !== undefined && login.isCallerOf(ns, name) !== false);
  void (login?.load()?.then(tell) ?? tell());
}

const toKey = (ns: string, service: string): string => `${ns}/${service}`;
const identifyCallers = ({ ns, service, isLocal }: ObserverQuestion) => `${toKey(ns, service)} ${isLocal}`;
