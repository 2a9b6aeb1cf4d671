import { AsyncResource } from 'node:async_hooks';
import { type Chance, longTimers } from '@muster/base';
import type { Routing } from '@muster/contract';
import { closedError, Listeners, MusterError, type Off } from '@muster/contract/client';
import {
  type InstanceSource,
  instanceIdentity,
  isRevoked,
  isServing,
  type KnownInstance,
  RegisteredProtocols,
  type SourceChange,
  type Subset,
} from '@muster/services';
import { AnsweredRequests } from './attempt/answered-requests.ts';
import type { ServiceCall, Upstream } from './attempt/call.ts';
import { type CallClock, ConnectTimer } from './attempt/connect-timer.ts';
import type { Connections } from './attempt/connections.ts';
import { DispatcherCall, type DispatcherCallOptions } from './attempt/dispatcher-call.ts';
import { ConnectionDrains } from './attempt/drains.ts';
import { RetryBudget } from './attempt/retry-budget.ts';
import type { ServerCheck } from './attempt/server-check.ts';
import { StillCalledInstances } from './attempt/still-called.ts';
import { TrackedCall } from './attempt/tracked-call.ts';
import type { TrafficMeter } from './attempt/traffic-meter.ts';
import { WaitingCalls } from './attempt/wait-queue.ts';
import { InstanceLinks, type InstanceLinksOptions } from './instance-links.ts';
import { ProbeBudget } from './load/load-meter.ts';
import { LoadProbes } from './load/load-probes.ts';
import { type OpenProbeConnection, openProbeConnection } from './load/probe-connection.ts';
import { Balancer, type ChoiceOptions, type TargetChoice } from './pick/balancer.ts';
import type { Explanation } from './pick/explanation.ts';
import type { AttemptResult } from './pick/outlier-detection.ts';
import type { Scheme } from './pick/scheme.ts';
import type { Target } from './pick/target.ts';
import { readLane } from './route/lane-headers.ts';
import { Operations, type RequestKind } from './route/operation.ts';
import type { Route, RoutedRequest } from './route/route.ts';
import { Router } from './route/router.ts';
import { SourceRefresh } from './source-refresh.ts';
import { Dispatcher } from './undici/dispatchers.ts';

/** An error message lists at most this many instances or names. */
const LISTED_MAX = 20;

export type ServicePoolOptions = InstanceLinksOptions & {
  /** Replaces the lanes and rules of `setRouting`. */
  readonly route?: Route;
  /** The caller's zone, whose instances it prefers while they have capacity. */
  readonly zone?: string | undefined;
  /** Resolves with the end of the error message for a source without instances. It must not reject. */
  readonly describeEmpty?: (service: string) => Promise<string>;
  /**
   * Brings the source up to date, because calls have run out of good instances, and calls `done` afterwards. Calls without an instance
   * wait for `done`, so the refresh must take a bounded time. Returns false if no refresh was started.
   */
  readonly refresh?: (done: () => void) => boolean;
  /** Lets a call that has reached nobody wait for an instance that is starting or may be restarting. */
  readonly waits?: boolean;
  /** Counts the attempts for a report to the registry. */
  readonly meter?: TrafficMeter | undefined;
  /** Replaces the connections for load probes. */
  readonly openProbeConnection?: OpenProbeConnection;
  /** These replace time, chance and the state of the event loop, so that `test/tools/sim/calls` can run the calls on virtual time. */
  readonly clock?: CallClock;
  readonly prng?: Chance;
  readonly probeBudget?: ProbeBudget;
};

/**
 * Takes each request for one service through the four stages: source, route, pick and attempt. It is a dispatcher of
 * undici. A request that no instance may receive fails with `NO_INSTANCE`, and one after `close` with `CLOSED`.
 *
 * @example
 * const orders = new ServicePool('orders', createFixedSource('orders', [{ url: 'http://10.0.0.7:8080' }]));
 * const { statusCode, body } = await orders.request({ method: 'GET', path: '/orders/7' });
 */
export class ServicePool extends Dispatcher implements Upstream {
  readonly clock: CallClock;
  readonly budget: RetryBudget;
  readonly connectTimer: ConnectTimer;
  readonly waitQueue: WaitingCalls;
  readonly drains: ConnectionDrains;
  readonly answered = new AnsweredRequests();
  readonly meter: TrafficMeter | undefined;
  readonly protocols = new RegisteredProtocols();
  readonly closed = new Listeners<void>();
  readonly #name: string;
  readonly #source: InstanceSource;
  readonly #options: ServicePoolOptions;
  readonly #balancer: Balancer;
  readonly #stillCalled: StillCalledInstances;
  readonly #operations = new Operations();
  readonly #probes: LoadProbes;
  readonly #links: InstanceLinks;
  readonly #off: Off;
  readonly #refresh: SourceRefresh;
  readonly #prng: Chance;
  #routing: Omit<Routing, 'service'> | undefined;
  #revokedLogins: ReadonlySet<string | undefined> = new Set();
  router: Router | undefined;
  #refusal: Error | undefined;
  #isClosed = false;

  constructor(name: string, source: InstanceSource, options: ServicePoolOptions = {}) {
    super();
    const { clock = createSystemClock(), prng = { float: Math.random }, zone } = options;
    this.clock = clock;
    this.budget = new RetryBudget(clock);
    this.connectTimer = new ConnectTimer(clock);
    this.waitQueue = new WaitingCalls(clock);
    this.waitQueue.isOpen = options.waits === true;
    this.drains = new ConnectionDrains(clock);
    this.#name = name;
    this.#prng = prng;
    this.#source = source;
    this.#options = options;
    this.#balancer = new Balancer({ clock, prng, zone });
    this.#refresh = new SourceRefresh(clock, (done) => options.refresh?.(done) === true);
    this.#links = new InstanceLinks(options, (target) => !this.#isClosed && this.#balancer.has(target));
    this.meter = options.meter;
    this.#stillCalled = new StillCalledInstances(clock, () => this.#balancer.hasAlternativeToDraining());
    if (this.meter) {
      this.meter.explainAvoidance = (target) => this.#balancer.explainAvoidance(target);
      this.meter.onTrial = (ids) => this.#balancer.setTrial(ids);
      this.meter.listStillCalled = () => this.#stillCalled.list();
    }

    const open = options.openProbeConnection ?? openProbeConnection;
    const connect = (target: Target, onAnswer: Parameters<typeof open>[1]) => {
      const connections = this.getConnections(target);
      if (connections.prefix || !connections.origin)
        throw new Error(`a probe would not reach ${connections.url}`);
      return open(connections, onAnswer);
    };
    this.#probes = new LoadProbes({
      clock,
      prng,
      connect,
      budget: options.probeBudget ?? getSharedProbeBudget(),
    });

    this.#onChange({ added: source.all, changed: [], removed: [] });
    this.#off = source.on('change', (change) => this.#onChange(change));
  }

  override dispatch(options: DispatcherCallOptions, handler: Dispatcher.DispatchHandler): boolean {
    this.start(new DispatcherCall(options, handler));
    return true;
  }

  /** Routes a call and picks its first instance, or fails the call. */
  start(call: ServiceCall): void {
    const nowMs = this.clock.nowMs();
    let subset: Subset | undefined;
    let target: Target | undefined;
    try {
      if (this.#isClosed) throw closedError('the view');
      const { method, path, scheme } = call;
      call.kind ??= { operation: this.#operations.find(method, String(path), scheme === 'grpc'), path };
      ({ subset, target } = this.#chooseFirst(call, nowMs));
      if (call.visit) call.kind = { ...call.kind, visitor: call.visit.id };
      if (target) this.budget.earn();
    } catch (error) {
      queueMicrotask(() => call.fail(error as Error));
      return;
    }

    if (!target || target.instance.unconfirmed) return this.#awaitInstance(call, subset);
    if (mayBeGone(target, nowMs)) this.refresh();
    if (!this.#probe(call, target, subset, nowMs)) call.start(this, target, subset, nowMs);
  }

  /** Lets a call that has found no instance wait for an instance or for a refresh. If neither is to be expected, the call fails. */
  #awaitInstance(call: ServiceCall, subset: Subset | undefined): void {
    call.prepareToWait();
    const retry = () => this.start(call);
    const giveUp = (remark = '') => {
      this.meter?.forCaller(call.caller).record(undefined, call.kind.operation.name, 'unreachable');
      const problem = this.#describeNoInstance(subset) + remark;
      const described = this.#balancer.size === 0 ? this.#options.describeEmpty?.(this.#name) : '';
      void Promise.resolve(described).then((end = '') => call.fail(createNoInstanceError(problem + end)));
    };

    if (this.waitQueue.add(call, false, retry, giveUp)) this.refresh();
    else if (!this.refresh(retry)) giveUp();
  }

  /** Replaces the service's rules and the instances in its lanes. Calls that have begun keep their route. */
  setRouting(routing: Omit<Routing, 'service'> | undefined): void {
    const before = this.#routing;
    const lanes = routing?.lanes ?? [];
    if (routing === before) return;
    this.#routing = routing;
    const hasRules = routing && (routing.affinity || routing.routes.length + lanes.length > 0);
    this.router = hasRules ? new Router({ ...routing, service: this.#name }, this.#prng) : undefined;
    if (routing?.revoked || before?.revoked) {
      this.#applyRevoked();
      this.#setRevokedLogins(new Set(routing?.revoked?.logins));
    }

    const kept = new Set(lanes.map(instanceIdentity));
    const gone = before?.lanes.filter((instance) => !kept.has(instanceIdentity(instance))) ?? [];
    // An ordinary instance that has expired must not pass for alive because a lane's server has its port.
    for (const instance of lanes) this.#source.reportConnectionRefused?.(instance);
    const removed = gone.map((instance) => ({ instance, reason: 'deregistered' as const }));
    this.#onChange({ added: [], changed: lanes.map((after) => ({ after })), removed });
  }

  /** The error with which calls fail while the registry refuses this caller the service. */
  get refusal(): Error | undefined {
    return this.#refusal;
  }

  /** Begins or ends a refusal. Its beginning drops the expired instances, and drains the open connections. */
  setRefusal(refusal: Error | undefined): void {
    if (refusal === this.#refusal) return;
    this.#refusal = refusal;
    if (refusal) this.drains.drainPresent();
    this.#applyRevoked();
  }

  #applyRevoked(): void {
    const revoked = this.#refusal ? 'all' : this.#routing?.revoked;
    for (const instance of revoked ? this.#source.all : []) {
      // A registration may arrive before the news that its id counts again.
      const staysCallable = !instance.suspect && isServing(instance);
      if (!staysCallable && isRevoked(instance, revoked)) this.drains.drain(instance);
    }
    this.#source.setRevoked?.(revoked);
  }

  /** Takes the listed instances of these logins out of service. The news can overtake their deletion, which a lost socket may never bring. */
  #setRevokedLogins(logins: ReadonlySet<string | undefined>): void {
    const before = this.#revokedLogins;
    this.#revokedLogins = logins;

    const affected = this.#source.all.filter(({ loginId }) => logins.has(loginId) !== before.has(loginId));
    if (affected.length > 0) this.#onChange({ added: affected, changed: [], removed: [] });
  }

  /** Routes a request and picks its first instance. It also gives the request its session and its visit. */
  #chooseFirst(request: RoutedRequest & Partial<ServiceCall>, nowMs = this.clock.nowMs()) {
    if (this.#refusal) throw this.#refusal;
    this.#stillCalled.calledAtMs = nowMs;

    const router = this.router;
    const { scheme, kind } = request;
    const session = router?.readSession?.(request);
    request.session = session;
    request.affinity ??= session?.key;
    request.visit = router?.readVisit?.(request);

    const { affinity } = request;
    const subset = (this.#options.route ?? router?.route)?.(request, this.#isServing);
    if (isDeliberate(subset)) request.visit = undefined;

    const issuer = findLoggedIn(request, subset)?.hash ?? session?.issuer;
    const own =
      issuer && this.#balancer.chooseIssuer(issuer, (at) => router?.allows(at, subset) ?? true, kind);
    if (own) this.#stillCalled.recordCall(own, 'sessions');
    return { subset, target: own || this.choose({ scheme, affinity, kind, subset }, nowMs) };
  }

  readonly #isServing = (subset: Subset): boolean => this.#balancer.isServing(subset);

  /** Probes the load of some instances before the call, if that is worthwhile. Returns whether the call starts only after the probes. */
  #probe(call: ServiceCall, target: Target, subset: Subset | undefined, nowMs: number): boolean {
    const balancer = this.#balancer;
    const improve =
      target.instance.loadProbes &&
      !target.isRemote &&
      this.#probes.prepare(balancer.last as TargetChoice, balancer.latencyMs, nowMs);
    if (!improve) return false;
    call.prepareToWait();
    // Tracers look for a request's parent in the context in which it is sent.
    const context = new AsyncResource('MusterCall');
    improve((choice) =>
      context.runInAsyncScope(() => {
        balancer.last = choice;
        const chosen = choice.target;
        const isValid = balancer.has(chosen) && isServing(chosen.instance) && !chosen.instance.unconfirmed;
        if (isValid) call.start(this, chosen, subset, this.clock.nowMs());
        else this.start(call);
      }),
    );
    return true;
  }

  /** Picks an instance for a client that connects by itself. Routes can match only the parts of the request that are given here. */
  pick({
    method = '',
    path = '',
    affinity,
    getHeader = () => undefined,
  }: Partial<RoutedRequest> = {}): KnownInstance {
    const { subset, target } = this.#chooseFirst({ method, path, affinity, getHeader });
    if (!target || !isServing(target.instance)) this.refresh();
    if (!target) throw createNoInstanceError(this.#describeNoInstance(subset));
    const lane = readLane(getHeader);
    if (lane) this.meter?.recordLane(target, lane);
    return target.instance;
  }

  /** Counts a gRPC call of a client that connects by itself. The balancer learns nothing. */
  track(to: Pick<KnownInstance, 'id' | 'lane'>, path: string, getHeader: RoutedRequest['getHeader']) {
    const target = this.#balancer.get(instanceIdentity({ ...to, service: this.#name }));
    const meter = target && this.meter;
    const operation = this.#operations.find('POST', path, true);
    const subset = this.router?.route({ method: '', path, affinity: undefined, getHeader }, this.#isServing);
    const isRandom = !target?.isRemote && !subset?.isPinned;

    return new TrackedCall({ clock: this.clock, meter, target, operation, isRandom });
  }

  /**
   * Starts a refresh of the source, and calls `resume` at the source's next change or when the refresh has ended. Returns false,
   * without calling `resume`, if the source is up to date or cannot be refreshed.
   */
  refresh(resume?: () => void): boolean {
    return !this.#isClosed && this.#refresh.start(resume);
  }

  explain(): Explanation {
    const { instances, last } = this.#balancer.explain();
    return { instances: this.router?.explain(instances, this.#isServing) ?? instances, last };
  }

  choose(options: ChoiceOptions, nowMs?: number): Target | undefined {
    const target = this.#balancer.choose(options, nowMs);
    if (target?.instance.status === 'draining') this.#stillCalled.recordCall(target, 'last resort');
    return target;
  }

  chooseOtherVersion(scheme: Scheme, own: Subset | undefined, tried: readonly Target[]): Target | undefined {
    if (!this.router?.readVisit || isDeliberate(own)) return undefined;

    const subset = this.router.selectOtherVersions(tried.map(({ instance }) => instance));
    const target = this.#balancer.choose({ scheme, subset, not: tried });
    if (!target || target.isRemote || !isServing(target.instance)) return undefined;
    return target.isStalled(this.clock.nowMs()) ? undefined : target;
  }

  recordHead(target: Target, kind: RequestKind, nowMs: number): void {
    this.#balancer.recordHead(target, kind, nowMs);
  }

  record(target: Target, result: AttemptResult, nowMs?: number): void {
    const ejectedUntilMs = target.ejection.untilMs;
    this.#balancer.record(target, result, nowMs);
    if (target.ejection.untilMs > ejectedUntilMs) this.#refresh.doubt();
    if (result.status === 'refused') this.#source.reportConnectionRefused?.(target.instance);
  }

  getServerCheck(target: Target): ServerCheck | undefined {
    return this.#links.getServerCheck(target);
  }

  getConnections(target: Target): Connections {
    const known = this.#links.findConnections(target);
    try {
      return known ?? this.#links.connect(target);
    } catch (error) {
      this.record(target, { status: 'unreachable', sinceMs: this.clock.nowMs() });
      this.meter?.record(target, 'other', 'unreachable');
      throw error;
    }
  }

  /** Closes the source and all connections. Requests in flight still complete. */
  override async close(): Promise<void> {
    // The calls that wait for probes start now.
    this.#probes.close();
    this.#isClosed = true;
    this.waitQueue.isOpen = false;
    this.#off();
    this.connectTimer.close();
    this.closed.emit();
    this.#links.close();
    await this.#source.close();
  }

  #onChange({ added, changed, removed }: SourceChange): void {
    const written = added.concat(changed.map(({ after }) => after));
    const present = written.map((instance) =>
      this.#hasRevokedLogin(instance) ? toDown(instance) : instance,
    );
    for (const instance of present) this.#setInstance(instance);
    for (const removal of removed) this.#removeInstance(removal);

    // Calls that wait for a probe go on when it is forgotten, so the balancer must have all changes by now.
    const idle = [...present.filter(isIdle), ...removed.map(({ instance }) => instance)];
    for (const identity of idle.map(instanceIdentity)) {
      this.#links.disconnect(identity);
      this.#probes.forget(identity);
    }

    this.#reportStillCalled(present);
    this.#refresh.noteChange();
  }

  /** Whether a draining instance stays in use depends on the others, so this comes after all changes. */
  #reportStillCalled(present: readonly KnownInstance[]): void {
    const targets = present.flatMap((instance) => this.#balancer.get(instanceIdentity(instance)) ?? []);
    const stayInUse = targets.filter((target) => this.#stillCalled.update(target));
    if (stayInUse.length > 0) this.meter?.reportNow();
  }

  #setInstance(instance: KnownInstance): void {
    const target = this.#balancer.get(instanceIdentity(instance));
    const before = target?.instance;
    if (target && !isSameRegistration(target.instance, instance)) this.#links.dropCheck(target);
    // A server that shuts down must not wait for the connection of its check.
    else if (target && isIdle(instance)) this.#links.releaseCheck(target);
    this.protocols.update(before, instance);
    this.#balancer.set(instance);
    this.waitQueue.setInstance(instance, before);
    this.drains.set(this.#hasRevokedLogin(instance) ? toLeaving(instance) : instance, before);
  }

  #hasRevokedLogin({ loginId }: KnownInstance): boolean {
    return this.#revokedLogins.has(loginId);
  }

  #removeInstance(removal: SourceChange['removed'][number]): void {
    const identity = instanceIdentity(removal.instance);
    const target = this.#balancer.get(identity);
    if (target) this.#stillCalled.delete(target);
    if (target) this.#links.dropCheck(target);
    this.protocols.update(target?.instance, undefined);
    this.#balancer.delete(identity);
    this.waitQueue.removeInstance(removal);
    this.drains.delete(identity);
  }

  #describeNoInstance(subset: Subset | undefined): string {
    const { size } = this.#balancer;
    const reasons = this.#balancer.explain(LISTED_MAX).instances.map(({ instance, why }) => {
      if (instance.lane !== undefined) return `${instance.id}: only for the lane ${instance.lane}, ${why}`;
      const isOutside = subset?.includes(instance) === false;
      return `${instance.id}: ${isOutside ? `outside the route to ${subset.name}` : why}`;
    });
    return `no instance of ${this.#name} ${size > 0 ? `can be called (${formatList(reasons, size)})` : 'is registered'}`;
  }
}

/** Whether a lane or a route for testers has chosen the version, so that shares play no part. */
const isDeliberate = (subset: Subset | undefined) => subset?.isPinned || subset?.tolerates === 'anything';

/** Returns the instance of a call's dedicated connection, unless the call belongs to a page of another version. */
function findLoggedIn(
  { dedicated, visit }: Partial<ServiceCall>,
  subset: Subset | undefined,
): Target | undefined {
  const target = dedicated?.target;
  if (!target || visit?.pin === undefined) return target;

  return subset?.includes(target.instance) === false ? undefined : target;
}

/** Another lease or URL may belong to another program. */
const isSameRegistration = (a: KnownInstance, b: KnownInstance) =>
  a.leaseId === b.leaseId && a.url === b.url && !b.suspect;

const toDown = (instance: KnownInstance): KnownInstance => ({ ...instance, status: 'down' });
/** The connections to such an instance are drained, unless it serves again meanwhile. */
const toLeaving = (instance: KnownInstance): KnownInstance => ({
  ...instance,
  status: 'draining',
  weight: 0,
});

/** Whether an instance is at most a last resort, so that its connections are not worth keeping. */
const isIdle = ({ status, suspect, trusted }: KnownInstance) => status !== 'up' || (suspect && !trusted);

/** Whether an instance does so badly that the source may have missed its end. */
function mayBeGone(target: Target, nowMs: number): boolean {
  return (
    target.isCutOff ||
    target.detector.isFailing ||
    target.errorRate(nowMs) === 1 ||
    !isServing(target.instance)
  );
}

let probeBudget: ProbeBudget | undefined;

/** The pools of a process share one event loop, and so one budget. */
function getSharedProbeBudget(): ProbeBudget {
  probeBudget ??= new ProbeBudget();
  return probeBudget;
}

const createSystemClock = (): CallClock => ({
  nowMs: () => performance.now(),
  wallMs: Date.now,
  ...longTimers<NodeJS.Timeout>(setTimeout, clearTimeout),
});

const createNoInstanceError = (message: string) =>
  new MusterError('NO_INSTANCE', message, { retryable: true });

/** Joins `items` for an error message, and abridges a long list. `count` is the full number if `items` is abridged already. */
export function formatList(items: readonly string[], count = items.length): string {
  const more = count - LISTED_MAX;
  return `${items.slice(0, LISTED_MAX).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
