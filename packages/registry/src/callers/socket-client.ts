import {
  DEFAULT_NAMESPACE,
  isPrefixPattern,
  matchesPattern,
  type ReportRow,
  type StillCalled,
  type SyncFrame,
  type TrialFrame,
  type WatchSelection,
} from '@muster/contract';
import { instanceOfKey } from '@muster/services';
import { OUTSIDERS, PROGRAM, type Reporter, type TrafficTable } from '../traffic/traffic-table.ts';
import { listCallers, toCaller } from './calls.ts';
import type { CallerLogin } from './logins.ts';
import type { ObserverClient, SubscriptionPermission } from './observer.ts';
import type { Observers } from './observers.ts';
import { OwnInstances } from './own-instances.ts';
import { StillCalledReports } from './still-called.ts';

/** Each service that a client registers counts as a caller of every service that the client calls, so their number is bounded. */
const SERVICES_MAX = 16;
/** A client's reports may name this many pairs of a caller and a called service. */
const NAMED_MAX = 1024;

/** A subscription. `delivered` is set once the store has let the client read. */
type Feed = SubscriptionPermission & { readonly delivered?: number | undefined };

type Calling = {
  readonly ns: string;
  readonly name: string;
  readonly feed: Feed;
  readonly login: CallerLogin | undefined;
  /** Removes the subscription from the observers. */
  readonly leave: (isLost: boolean) => void;
};

/**
 * Learns from the subscriptions on one socket which services the socket's client calls, and which services it registers. A client that
 * registers an instance watches the instance's key, to restore the key if it is deleted. Callers and pages subscribe to services.
 */
export class SocketClient implements ObserverClient, Reporter {
  /** The name that the client has given itself. */
  client = '';
  sync: SyncFrame | undefined;
  /** Sends a frame to the client. The socket sets this. */
  onTrial: ((frame: TrialFrame) => void) | undefined;
  readonly address: string;
  readonly connectedAtMs: number;
  readonly #observers: Observers;
  readonly #traffic: TrafficTable;
  /** The subscriptions with `calls`, by their id. */
  readonly #calling = new Map<string, Calling>();
  #hasReported = false;
  #hasWaited = false;
  /** Whether a report on the client's own answers waits until the store has said what the client may write. */
  #isAnswerWaiting = false;
  #isClosed = false;
  /** The callers that reports have named, by the namespace and the name of the called service. */
  #named: Map<string, Set<string>> | undefined;
  #namedCount = 0;
  #stillCalled: StillCalledReports | undefined;
  /** The instances whose keys the client watches. Most sockets have none. */
  #instances: OwnInstances | undefined;
  /** The running trials that the client has been told of, by the namespace and the name of the service. */
  #told: Map<string, TrialFrame> | undefined;

  constructor(observers: Observers, traffic: TrafficTable, address: string) {
    this.#traffic = traffic;
    this.#observers = observers;
    this.address = address;
    this.connectedAtMs = observers.clock.wallMs();
  }

  /** Records a subscription. `seen` and `feed` are passed on to `Observers.add`. */
  add(
    id: string,
    selection: WatchSelection,
    token: string | undefined,
    seen: () => number,
    feed: Feed,
  ): void {
    if ('service' in selection && selection.service.calls) {
      const { name, ns = DEFAULT_NAMESPACE } = selection.service;
      const leave = this.#observers.add({ ns, name, token }, this, seen, feed);
      this.#calling.set(id, { ns, name, feed, login: this.#observers.findLogin({ token }), leave });
    }
    const instance = 'kv' in selection && instanceOfKey(selection.kv.key ?? '');
    if (instance) (this.#instances ??= this.#createInstances()).add(id, instance, token);
  }

  #createInstances(): OwnInstances {
    return new OwnInstances(this.#observers, this.#traffic, {
      calls: (ns, service) =>
        [...this.#calling.values()].some((own) => own.ns === ns && matchesPattern(own.name, service)),
      send: (frame) => this.#isClosed || this.onTrial?.(frame),
    });
  }

  /** Removes a subscription. `isLost` says that the client may go on calling. */
  delete(id: string, isLost: boolean): void {
    this.#instances?.delete(id);
    this.#calling.get(id)?.leave(isLost);
    if (this.#calling.delete(id)) this.#told?.clear();
  }

  /** Ends all subscriptions. Reports on a lost client still name its services. */
  close(isLost: boolean): void {
    for (const { leave } of this.#calling.values()) leave(isLost);
    this.#calling.clear();
    this.#instances?.close();
    this.#isClosed = true;
    if (this.#hasReported) this.#traffic.reporters--;
    this.#hasReported = false;
  }

  /** Adds a report on traffic. */
  report(rows: readonly ReportRow[], ns = DEFAULT_NAMESPACE): void {
    const answers = rows.filter(({ served }) => served);
    const calls = rows.filter(({ served }) => !served);
    if (answers.length > 0) this.#reportAnswers(answers, ns);
    this.#reportCalls(calls, ns);
  }

  /** Only the rows of instances that the client registers, and whose keys it may write, count. */
  #reportAnswers(rows: readonly ReportRow[], ns: string): void {
    const { permits = () => false, checking } = this.#instances?.createPermit(ns) ?? {};
    const add = () => {
      if (rows.some(permits)) this.#countReporter();
      this.#traffic.add(ns, OUTSIDERS, rows, (_, row) => permits(row), undefined, this);
    };
    if (!checking || this.#isAnswerWaiting) return add();

    this.#isAnswerWaiting = true;
    void checking.then(() => {
      this.#isAnswerWaiting = false;
      add();
    });
  }

  #countReporter(): void {
    if (this.#hasReported || this.#isClosed) return;
    this.#hasReported = true;
    this.#traffic.reporters++;
  }

  /** Only the rows of services that the client follows as a declared caller count. */
  #reportCalls(all: readonly ReportRow[], ns: string): void {
    for (const { service, from } of all) if (from !== undefined) this.#name(`${ns}/${service}`, from);
    for (const row of all) this.#noteStillCalled(ns, row);

    const rows = all.filter(
      ({ from, statuses, stillCalled }) => !stillCalled && (from === undefined || statuses),
    );
    if (rows.length === 0) return;
    const open = [...this.#calling.values()].filter(
      ({ ns: own, feed, login }) => own === ns && feed.delivered !== undefined && login,
    );
    const [loading] = open.flatMap(({ login }) => login?.load() ?? []);
    if (!loading || this.#hasWaited) return this.#addReport(rows, ns, open);
    // A short-lived client reports at once and leaves, so one report may wait until the store has named the user.
    this.#hasWaited = true;
    void loading.then(() => this.#addReport(rows, ns, open));
  }

  tellTrial(frame: TrialFrame): void {
    const { ns, service, instances } = frame;
    const key = `${ns}/${service}`;
    if (this.#told?.get(key) === frame || !this.#mayReport(ns, service)) return;

    if (instances.length > 0) (this.#told ??= new Map()).set(key, frame);
    else this.#told?.delete(key);
    this.onTrial?.(frame);
  }

  #mayReport(ns: string, service: string): boolean {
    return [...this.#calling.values()].some(
      ({ ns: own, name, feed, login }) =>
        own === ns &&
        matchesPattern(name, service) &&
        feed.delivered !== undefined &&
        login?.isCallerOf(ns, service),
    );
  }

  /** A client that has subscribed during a trial learns of it with its first report. */
  #tellTrials(ns: string, rows: readonly ReportRow[]): void {
    if (this.#traffic.trials.size === 0) return;
    for (const service of new Set(rows.map((row) => row.service))) {
      const frame = this.#traffic.trials.get(`${ns}/${service}`);
      if (frame) this.tellTrial(frame);
    }
  }

  listInstances() {
    return this.#instances?.list() ?? [];
  }

  /** The news counts only while the client is among the service's observers. */
  #noteStillCalled(ns: string, { service, instance, stillCalled: reason }: ReportRow): void {
    if (!reason || !instance) return;
    this.#stillCalled ??= new StillCalledReports(this.#observers.clock);
    this.#stillCalled.add({ ns, service, instance, reason }, this.#traffic.intervalMs ?? 0);
  }

  listStillCalled(ns: string, service: string): readonly StillCalled[] {
    return this.#stillCalled?.list(ns, service) ?? [];
  }

  #name(called: string, from: string): void {
    const callers = (this.#named ??= new Map()).get(called) ?? new Set<string>();
    if (!callers.has(from) && this.#namedCount++ < NAMED_MAX) this.#named.set(called, callers.add(from));
  }

  readonly listNamedCallers = (ns: string, service: string): string[] | undefined =>
    this.#named && [...(this.#named.get(`${ns}/${service}`) ?? [''])];

  /** `open` holds the subscriptions that the client had when the report came. */
  #addReport(rows: readonly ReportRow[], ns: string, open: readonly Calling[]): void {
    // A socket can change its token. A single login both names the report and permits its rows.
    const { login } = open.findLast(({ name, login }) => login?.isCallerOf(ns, name)) ?? open.at(-1) ?? {};
    const called = new Set(open.map(({ name }) => name));
    const prefixes = [...called].filter(isPrefixPattern);
    const mayReport = (name: string) =>
      (called.has(name) || prefixes.some((pattern) => matchesPattern(pattern, name))) &&
      !!login?.isCallerOf(ns, name);
    if (!this.#hasReported && [...called].some(mayReport)) this.#countReporter();
    const user = login?.user;
    const byCaller = new Map<string | undefined, ReportRow[]>();
    for (const row of rows) {
      const isNamed = !user && this.#named?.get(`${ns}/${row.service}`)?.has(row.from ?? '');
      const named = isNamed ? (row.from ?? '') : undefined;
      if (!byCaller.get(named)?.push(row)) byCaller.set(named, [row]);
    }
    for (const [named, some] of byCaller) {
      const [{ from, program } = {}] =
        named === undefined ? listCallers(this, ns, user) : [toCaller(this, named)];
      this.#traffic.add(ns, from ?? PROGRAM + program, some, mayReport, user, this);
    }
    this.#tellTrials(ns, rows);
  }

  /** Returns the sorted names of the client's services in a namespace. */
  readonly registers = (ns: string): string[] => {
    const names = new Set<string>();
    for (const { namespace, service } of this.listInstances()) if (namespace === ns) names.add(service);
    return [...names].sort().slice(0, SERVICES_MAX);
  };
}
