import { AsyncResource } from 'node:async_hooks';
import { assert } from '@muster/base';
import { getErrorCode, MusterError, type Off, toMusterError } from '@muster/contract/client';
import { isServing, type Subset } from '@muster/services';
import type { Balancer, ChoiceOptions } from '../pick/balancer.ts';
import { REMOTE_TRIES } from '../pick/failover.ts';
import { fitsScheme, type Scheme } from '../pick/scheme.ts';
import type { Target } from '../pick/target.ts';
import { joinBasePath } from '../route/base-path.ts';
import { buildLaneHeaders, readLane, type TraceContext } from '../route/lane-headers.ts';
import type { Operation, RequestKind } from '../route/operation.ts';
import type { RoutedRequest } from '../route/route.ts';
import type { StickySession } from '../route/session.ts';
import type { Visit } from '../route/visit.ts';
import type { HandlerHeaders } from '../transport/headers.ts';
import type { AnsweredRequests, RequestOutline } from './answered-requests.ts';
import { Attempt } from './attempt.ts';
import type { CallSpan } from './call-span.ts';
import type { CallClock, ConnectTimer, ConnectWait } from './connect-timer.ts';
import type { Connections } from './connections.ts';
import type { Decoding } from './decompression-errors.ts';
import type { DedicatedConnection } from './dedicated-connection.ts';
import type { ConnectionDrains, DrainListener } from './drains.ts';
import { isConnectionFull, isConnectionLost, type Retry } from './failure.ts';
import { isAssetMissing, isFingerprinted } from './pages.ts';
import type { RetryBudget } from './retry-budget.ts';
import type { ServerCheck } from './server-check.ts';
import type { TrafficMeter } from './traffic-meter.ts';
import type { InstanceWait, WaitingCalls } from './wait-queue.ts';

/** A request that was sent is retried at most this often. */
const RETRIES_MAX = 2;
/** A request that has broken the connections of this many healthy instances may be the cause of their crashes, and is not retried. */
const CRASHES_MAX = 2;
/** A retry waits this long, like Envoy's first retry. If several instances have died at once, their idle connections close during the pause. */
const RETRY_PAUSE_MS = 25;
/** A request tries at most this many ejected instances. */
const EJECTED_TRIED_MAX = 10;
/** At most this many instances, each of another version, are asked for a missing asset. */
const VERSIONS_ASKED_MAX = 4;
/** A server that restarts fails unsent requests with these codes. */
const REFUSALS: readonly unknown[] = ['ECONNREFUSED', 'ECONNRESET', 'REFUSED_STREAM'];

/** The state that all calls to one service share. */
export type Upstream = Pick<Balancer, 'record' | 'recordHead'> & {
  readonly meter?: TrafficMeter | undefined;
  readonly clock: CallClock;
  readonly budget: RetryBudget;
  readonly connectTimer: ConnectTimer;
  readonly waitQueue: WaitingCalls;
  readonly drains: ConnectionDrains;
  readonly answered: AnsweredRequests;
  choose(options: ChoiceOptions): Target | undefined;
  /** Chooses a local instance whose version has not been tried, if the rules name versions. `own` is the subset of the call's route. */
  chooseOtherVersion(scheme: Scheme, own: Subset | undefined, tried: readonly Target[]): Target | undefined;
  getConnections(target: Target): Connections;
  getServerCheck(target: Target): ServerCheck | undefined;
  /** See `ServicePool.refresh`. */
  refresh(resume?: () => void): boolean;
};

const NONE = [] as const;
/** Appends to a copy of the list. Nearly all calls have one attempt, and V8's `push` would allocate room for 17 items. */
const append = <T>(list: readonly T[], last: T): readonly T[] =>
  list.length === 0 ? [last] : [...list, last];

/**
 * The fourth stage of a call sends the request to one instance after another, until an instance has received it. After that, the
 * request is sent again only if a retry is safe. Several attempts may be connecting at a time, but only the first attempt that
 * connects sends the request.
 *
 * A subclass for each HTTP client moves the bytes: `DispatcherCall` for undici, and the SDK's `AgentCall` for `node:http`.
 */
export abstract class ServiceCall implements RoutedRequest {
  readonly scheme: Scheme;
  readonly method: string;
  readonly path: string;
  affinity: string | undefined;
  /** The pool sets the session if the service's rules have `affinity`. */
  session?: StickySession | undefined;
  visit?: Visit | undefined;
  /** The pool sets this before the call starts. */
  kind!: RequestKind & { readonly operation: Operation; readonly path: string };
  /** Whether the call is at its first instance, and chance alone has chosen that instance's version. */
  isRandom = false;
  /** A tracer sets the span before the call starts. A subclass sends the span's headers, and ends the span in `fail`. */
  span: CallSpan | undefined;
  /** The caller's lane, which applies unless the request names a lane itself. Set it before the call starts. */
  lane: string | undefined;
  /** The trace of the request that the caller is handling. A call in a lane joins it unless it has its own. Set it before the call starts. */
  incomingTrace: TraceContext | undefined;
  /** The service on whose behalf a shared proxy makes the call, or '' for the proxy's own. Set it before the call starts. */
  caller?: string | undefined;
  /** The connection of the proxy's client, if that client has its own. The call prefers the instance at its other end. */
  dedicated: DedicatedConnection | undefined;
  /** Tells whether the caller could decompress the response, if the client can find that out. */
  decoding: Decoding | undefined;
  /** The lane in the caller's own headers, which may have been rewritten since. */
  #namedLane: string | undefined;
  /** The wait queue sets this when the call first waits for an instance. */
  instanceWait?: InstanceWait;
  #subset: Subset | undefined;
  #service!: Upstream;
  #tried: readonly Target[] = NONE;
  /** The tried instances that may be restarting. */
  #refused: readonly Target[] = NONE;
  /** The attempts that may still send the request or are doing so. */
  #attempts: readonly Attempt[] = NONE;
  #retries = 0;
  #crashes = 0;
  /** A request that may have crashed an instance must not reach the last one. The crash is `seen` once that instance takes no connection. */
  #crash: 'suspected' | 'seen' | undefined;
  #ejectedTried = 0;
  #onlyRemote = false;
  /** How far the search of other versions for a missing asset has got. */
  #search: 'running' | 'over' | undefined;
  /** The value of `isRandom` at the first attempt. */
  #wasRandom = false;
  /** An instance that closed the connection under this request. It may get the request again, over a new connection. */
  #hungUp: Target | undefined;
  /** The instances that were last tried again, for another protocol and for another check of their certificate. */
  #secondChances: { protocol?: Target; trust?: Target } | undefined;
  #wait: ConnectWait | undefined;
  /** An attempt that is slow to connect, while the call looks for another instance to connect to. */
  #slow: Attempt | undefined;

  constructor(scheme: Scheme, method: string, path: string, affinity: string | undefined) {
    this.scheme = scheme;
    this.method = method;
    this.path = path;
    this.affinity = affinity;
  }

  /** Whether reading the request's body has failed, for example because the body is an upload that its sender aborted. */
  abstract get hasBodyFailed(): boolean;
  /** Whether the request's body can still be sent from its start. */
  abstract get isBodyWhole(): boolean;
  /** Whether the body outgrew its recording while the call waited for a retry. A read that the failed attempt had begun can cause that. */
  protected get isBodyLost(): boolean {
    return false;
  }
  protected abstract get isIdempotent(): boolean;
  /** It is `undefined` if the request has more than its outline shows. */
  protected abstract get outline(): RequestOutline | undefined;
  /** Returns a header as the caller gave it. */
  protected abstract readHeader(name: string): string | undefined;
  /** Sends the request to `path` of one instance, and reports the request's progress to `attempt`. */
  protected abstract transmit(attempt: Attempt, path: string): void;
  /** Reports an error to a caller that has received nothing else yet. */
  abstract fail(error: Error): void;

  getHeader(name: string): string | undefined {
    const added = name === 'baggage' || name === 'tracestate' ? this.addedHeaders : undefined;
    return added?.[name] ?? this.readHeader(name);
  }

  /** The headers that a subclass sends in place of the caller's, by lowercase name. An empty value removes its header. */
  protected get addedHeaders(): Readonly<Record<string, string>> | undefined {
    const added = this.span?.headers;
    const lane = this.findLane();
    if (lane === undefined) return added;

    const getHeader = (name: string) => added?.[name] ?? this.readHeader(name);
    return { ...added, ...buildLaneHeaders(getHeader, lane, this.incomingTrace) };
  }

  /** The headers that the session and the visit replace, in the form of `addedHeaders`. They are known once the call starts. */
  protected get routedHeaders(): Readonly<Record<string, string>> | undefined {
    const { session, visit } = this;
    return visit?.headers ? { ...session?.headers, ...visit.headers } : session?.headers;
  }

  /** Returns `''` if the request asks for the ordinary instances, and `undefined` if it has nothing to do with lanes. */
  protected findLane(): string | undefined {
    this.#namedLane = readLane((name) => this.readHeader(name)) ?? this.#namedLane;
    return this.#namedLane ?? (this.span && readLane((name) => this.span?.headers[name])) ?? this.lane;
  }

  /** Called if `start` is delayed. The caller may change the request's options meanwhile, so a subclass copies them here. */
  prepareToWait(): void {}

  /** Makes the first attempt. Later attempts stay within `subset`. */
  start(service: Upstream, target: Target, subset: Subset | undefined, nowMs: number): void {
    assert(this.#tried.length === 0, 'a call starts once');
    this.#service = service;
    this.#subset = subset;
    const isRouted =
      !subset?.fallback || subset.includes(target.instance) || this.session?.issuer === target.hash;
    this.isRandom = isRouted && !target.isRemote && !subset?.isPinned;
    this.#wasRandom = this.isRandom;
    this.#send(target, nowMs);
    this.isRandom = false;
  }

  #send(target: Target, nowMs = this.#service.clock.nowMs()): void {
    assert(!this.#tried.includes(target), 'a retry goes to another instance');
    this.#tried = append(this.#tried, target);
    this.span?.tried(target.instance);
    try {
      this.#attempt(target, nowMs);
    } catch (error) {
      this.span?.attemptFailed(target.instance, error);
      // The instance's URL or TLS settings are unusable, but another instance may work.
      if (this.#attempts.length === 0 && !this.#sendAgain(false)) this.fail(toMusterError(error));
    }
  }

  #attempt(target: Target, nowMs: number): void {
    const connections = this.#service.getConnections(target);
    if (!connections.origin && this.scheme !== 'tcp')
      throw new MusterError(
        'BAD_REQUEST',
        `${target.identity} is registered with ${connections.url}: expected an http or https url`,
      );

    const path = this.scheme === 'tcp' ? getTcpPath(target) : joinBasePath(connections.prefix, this.path);
    // The request itself is wrong, so it is not retried.
    if (path instanceof MusterError) {
      this.abandon();
      this.fail(path);
      return;
    }
    if (this.scheme === 'https' && !connections.origin.startsWith('https:'))
      throw createNotEncryptedError(target);

    if (target === this.#hungUp) connections.renewPool();
    const attempt = new Attempt(this.#service, target, connections, this, nowMs);
    this.#attempts = append(this.#attempts, attempt);
    this.#endWait();
    if (this.isBodyWhole) this.#wait = this.#service.connectTimer.start(this, attempt.sinceMs);

    const check = this.#service.getServerCheck(target);
    if (!check || check.admit()) return this.transmit(attempt, path);
    this.prepareToWait();
    // Tracers look for a request's parent in the context in which it is sent.
    check.wait(AsyncResource.bind((error?: Error) => this.#transmitAfterCheck(attempt, path, error)));
  }

  /** The check of a server is a part of connecting to it, and fails in the same ways. */
  #transmitAfterCheck(attempt: Attempt, path: string, refusal: Error | undefined): void {
    try {
      if (refusal) throw refusal;
      // This throws, because another attempt has the request and its body by now.
      if (!this.#attempts.includes(attempt)) attempt.connected();
      if (attempt.connections.isClosed) attempt.connections = this.#service.getConnections(attempt.target);
      this.transmit(attempt, path);
    } catch (error) {
      if (!attempt.failed(error, false, false)) this.fail(error as Error);
    }
  }

  /** Called when an instance has begun a response that is no server error. */
  answered(): void {
    const { outline } = this;
    if (outline) this.#service.answered.add(outline);
  }

  /** Called when an attempt has a connection. Returns whether it may send the request. */
  connected(attempt: Attempt): boolean {
    if (!this.#attempts.includes(attempt) || this.#acquits(attempt)) return false;
    this.#endWait();
    this.#service.waitQueue.endOutage();
    this.span?.goesTo(attempt.target.instance);
    if (!attempt.isHttp2) this.dedicated?.pin(attempt.target, this.#service.drains);
    const lane = this.findLane();
    if (lane) this.#service.meter?.forCaller(this.caller).recordLane(attempt.target, lane);
    if (this.#attempts.length === 1) return true;

    // The instances that were only slower remain candidates for a retry.
    const slower = this.#attempts.filter((other) => other !== attempt).map(({ target }) => target);
    this.#tried = this.#tried.filter((target) => !slower.includes(target));
    this.#attempts = [attempt];
    return true;
  }

  /** Follows the drains of the instance that has responded, for a response that will not end by itself. Call the result at its end. */
  onDrain(listener: DrainListener): Off {
    const [attempt] = this.#attempts;
    assert(attempt !== undefined, 'a call with a response has an attempt');
    return this.#service.drains.follow(attempt.target.identity, listener);
  }

  /**
   * Called after an attempt has failed without a response. Returns whether the request goes on at another instance. In that case, the
   * caller gets `error` only if no instance is left to try.
   */
  tryNext(failed: Attempt, retry: Retry, error: Error): boolean {
    if (!this.#attempts.includes(failed)) return true;
    this.#attempts = retry === 'never' ? [] : this.#attempts.filter((other) => other !== failed);

    const hasSearchFailed = this.#search === 'running' && (retry === 'sent' || retry === 'unsent');
    if (retry === 'missing' || hasSearchFailed) {
      this.#searchNextVersion(error);
      return true;
    }

    if (retry === 'sent' && this.#mayRepeat(failed)) {
      this.#repeatAfterPause(failed, error);
      return true;
    }

    // The instance has not read the request, because it wants another protocol or a new connection. So it is tried once more.
    if (retry === 'unread' && !failed.connections.isClosed && this.#takeSecondChance(failed)) {
      this.#tried = this.#tried.filter((target) => target !== failed.target);
      this.#send(failed.target);
      return true;
    }

    if (this.#crash && failed.target === this.#hungUp) this.#crash = 'seen';

    const wasRefused = retry !== 'sent' && REFUSALS.includes(getErrorCode(error));
    if (wasRefused && !failed.target.instance.suspect) this.#refused = append(this.#refused, failed.target);

    const isUnprocessed = retry === 'unsent' || retry === 'unread';
    if (isUnprocessed && this.#goOn(false, error)) return true;

    this.settled();
    return false;
  }

  /**
   * Whether a response is to be dropped, because it lacks an asset that another version may have. No cookie can tell the version of a
   * page that is older than the rollout, comes from a cache or is open in a second tab.
   */
  declines(status: number, headers: HandlerHeaders): boolean {
    if (this.#subset === undefined || this.#search === 'over') return false;
    if (this.#search === 'running') return status >= 400 || isAssetMissing(status, headers);
    return (
      isFingerprinted(this) && isAssetMissing(status, headers) && this.#chooseOtherVersion() !== undefined
    );
  }

  /** If no version has the asset, the call begins again, so that its own version gives the answer, which a rollout compares. */
  #searchNextVersion(error: Error): void {
    const other = this.#chooseOtherVersion();
    this.#search = other ? 'running' : 'over';
    if (other) return this.#send(other);

    this.#tried = NONE;
    this.isRandom = this.#wasRandom;
    if (!this.#goOn(false, error)) this.#giveUp(error);
    this.isRandom = false;
  }

  #chooseOtherVersion(): Target | undefined {
    // Another version would not know the login of a dedicated connection, and asking it would end that login.
    if (this.dedicated || this.#tried.length >= VERSIONS_ASKED_MAX) return undefined;
    return this.#service.chooseOtherVersion(this.scheme, this.#subset, this.#tried);
  }

  /** Returns false if the instance has been tried again for the same reason already. */
  #takeSecondChance({ target, needsOtherTrust }: Attempt): boolean {
    const reason = needsOtherTrust ? 'trust' : 'protocol';
    if (this.#secondChances?.[reason] === target) return false;

    this.#secondChances = { ...this.#secondChances, [reason]: target };
    return true;
  }

  #repeatAfterPause(failed: Attempt, error: Error): void {
    if (!failed.wasCutOff && isConnectionLost(error)) this.#suspectCrash();

    // A healthy instance that only needs a new connection is a better choice than a draining or critical instance.
    const needsNewConnection = isConnectionLost(error) || isConnectionFull(error);
    if (!failed.wasCutOff && needsNewConnection && !this.#hasServingLeft(failed.target)) {
      this.#tried = this.#tried.filter((target) => target !== failed.target);
      this.#hungUp = failed.target;
    }

    this.#service.clock.schedule(RETRY_PAUSE_MS, () => this.#goOn(true, error) || this.#giveUp(error));
  }

  #suspectCrash(): void {
    const { outline } = this;
    const wasAnswered = outline !== undefined && this.#service.answered.has(outline);
    if (!wasAnswered && this.#hasOtherInstance()) this.#crash ??= 'suspected';
  }

  /** An instance that takes a new connection has not crashed, so the request goes to the one that was spared. A session stays with its issuer. */
  #acquits({ target }: Attempt): boolean {
    if (this.#crash !== 'suspected' || target !== this.#hungUp) return false;

    this.#crash = undefined;
    return target.hash !== this.session?.issuer && this.#hasOtherInstance();
  }

  /** Whether an instance may be working that the request has not tried, and that is not `besides`. */
  #hasOtherInstance(...besides: Target[]): boolean {
    const not = [...this.#tried, ...(this.#hungUp ? [this.#hungUp] : []), ...besides];
    for (let looked = 0; looked < EJECTED_TRIED_MAX; looked++) {
      const other = this.#service.choose({ scheme: this.scheme, subset: this.#subset, not });
      if (!other || !isServing(other.instance)) break;
      if (!other.wasEjected) return true;
      not.push(other);
    }
    return false;
  }

  /** Returns whether the request is on its way to an instance, or waits for the source to report further instances. */
  #goOn(wasSent: boolean, error: Error): boolean {
    if (this.#sendAgain(wasSent) || this.#attempts.length > 0) return true;
    this.#endWait();

    const resume = () => this.#goOn(wasSent, error) || this.#giveUp(error);
    const retry = () => {
      this.#tried = this.#tried.filter((target) => !this.#refused.includes(target));
      this.#refused = NONE;
      this.#ejectedTried = 0;
      this.#onlyRemote = false;
      resume();
    };
    // Calls on one connection share their error, so the remark goes into a copy.
    const giveUp = (remark: string) =>
      this.#giveUp(Object.assign(new Error(`${error.message || getErrorCode(error)}${remark}`), error));

    // A retry waits only if a new request would wait too, as after the crash of the only instance.
    const lacksInstance = !wasSent || this.#isServiceEmpty();
    const mayWait = lacksInstance && !this.isBodyLost && !(error instanceof MusterError);
    const isQueued = mayWait && this.#service.waitQueue.add(this, this.#refused.length > 0, retry, giveUp);
    return this.#awaitInstances(() => isQueued || resume()) || isQueued;
  }

  #awaitInstances(resume: () => void): boolean {
    const before = new Map(this.#tried.map((target) => [target, target.instance.url]));
    return this.#service.refresh(() => {
      // An instance that was tried may have registered again at another URL, and can then be tried again.
      this.#tried = this.#tried.filter(
        (target) => !before.has(target) || before.get(target) === target.instance.url,
      );
      resume();
    });
  }

  #mayRepeat({ wasCutOff }: Attempt): boolean {
    if (!wasCutOff) this.#crashes++;
    const mayCauseCrashes = !wasCutOff && this.#crashes >= CRASHES_MAX;
    if (!mayCauseCrashes) this.#retries++;

    const isWithinLimits = !mayCauseCrashes && this.#retries <= RETRIES_MAX;
    return this.isBodyWhole && this.isIdempotent && (isWithinLimits || this.#leaveCluster());
  }

  /**
   * Limits the further attempts to other clusters, and returns whether it did. If all local instances die, their failures use up every
   * limit on retries. So a request that has not tried another cluster yet may still go there, without spending from the budget.
   */
  #leaveCluster(): boolean {
    if (!this.canLeaveCluster()) return false;
    this.#ejectedTried = 0;
    this.#onlyRemote = true;
    return true;
  }

  protected canLeaveCluster(): boolean {
    return !this.#tried.some(({ isRemote }) => isRemote) && this.#choose(true) !== undefined;
  }

  #giveUp(error: Error): void {
    this.settled();
    this.fail(error);
  }

  /** Called when no further attempt can follow. */
  settled(): void {
    this.#endWait();
  }

  #endWait(): void {
    this.#wait?.end();
    this.#slow = undefined;
  }

  /** Keeps the attempts that are connecting from sending the request, and makes no further ones. */
  protected abandon(): void {
    this.#attempts = NONE;
    this.settled();
  }

  #sendAgain(wasSent: boolean): boolean {
    let next = this.#next();
    // Only a request that was sent has put load on the service, so only its retry spends from the budget.
    if (!next || (wasSent && !this.#service.budget.spend()))
      next = this.#leaveCluster() ? this.#next() : undefined;
    if (!next) return false;
    this.#sendNext(next);
    return true;
  }

  /** Sends the request to an instance that `#next` has returned. */
  #sendNext(next: Target): void {
    if (next.isEjected(this.#service.clock.nowMs())) this.#ejectedTried++;
    this.#send(next);
  }

  /**
   * Starts a second attempt beside an attempt that is slow to connect, because a host that is gone ignores attempts to connect. If no
   * instance can take the second attempt yet, or the retry budget is spent, the call keeps looking while the slow attempt lasts.
   */
  connectToAnother(): void {
    const slow = this.#attempts.at(-1);
    // Another instance would not know the session, so its issuer gets the full time to connect.
    if (!slow || (slow.target.hash === this.session?.issuer && !slow.target.wasEjected)) return;

    const isFirstLook = this.#slow !== slow;
    if (isFirstLook) this.#service.refresh();
    if (this.#sendBeside(slow)) return;

    this.#slow = slow;
    this.#wait = this.#service.connectTimer.start(this, this.#service.clock.nowMs());
    if (isFirstLook) this.#awaitInstances(() => this.#slow === slow && this.#sendBeside(slow));
  }

  /**
   * Returns whether a second attempt has begun. The second attempt goes to an instance that is not serving only if the slow instance is
   * in another cluster, whose link may be cut.
   */
  #sendBeside({ target: slow }: Attempt): boolean {
    const next = this.#next();
    if (!next) return false;

    const nowMs = this.#service.clock.nowMs();
    const isSuitable = slow.isRemote && !next.isRemote ? !next.isEjected(nowMs) : isServing(next.instance);
    if (!isSuitable) return false;

    // The budget protects a service that is slow to accept connections. A slow connection to an ejected or stalled instance is no sign of that.
    const isFree = slow.errorRate(nowMs) === 1 || (slow.isRemote && this.#tried.length <= REMOTE_TRIES);
    if (!isFree && !this.#service.budget.spend()) return false;

    this.#sendNext(next);
    return true;
  }

  #hasServingLeft(failed: Target): boolean {
    const next = failed.hash === this.session?.issuer ? undefined : this.#next();
    return next !== undefined && isServing(next.instance) && (failed.isRemote || !next.isRemote);
  }

  /** Whether no instance can be called, not even one that the request has tried. */
  #isServiceEmpty(): boolean {
    return this.#service.choose({ scheme: this.scheme, subset: this.#subset, not: NONE }) === undefined;
  }

  #choose(onlyRemote: boolean): Target | undefined {
    return this.#service.choose({
      scheme: this.scheme,
      affinity: this.affinity,
      subset: this.#subset,
      not: this.#tried,
      onlyRemote,
    });
  }

  #next(): Target | undefined {
    if (this.isBodyLost) return undefined;
    const next = this.#spareLast(this.#choose(this.#onlyRemote));
    const mayTryEjected = this.#ejectedTried < EJECTED_TRIED_MAX;
    return mayTryEjected || !next?.isEjected(this.#service.clock.nowMs()) ? next : undefined;
  }

  /** In place of the last instance, returns the one that has hung up. It shows by a new connection whether it has crashed. */
  #spareLast(next: Target | undefined): Target | undefined {
    const hungUp = this.#hungUp;
    if (!next || !this.#crash || next === hungUp || this.#hasOtherInstance(next)) return next;
    return hungUp && !this.#tried.includes(hungUp) && !this.#onlyRemote ? hungUp : undefined;
  }
}

/** A TCP connection has the empty path. Returns an error instead if the instance takes only HTTP. */
function getTcpPath({ instance }: Target): '' | MusterError {
  if (fitsScheme(instance, 'tcp')) return '';
  const remedy = 'if it speaks another protocol, register it with a scheme such as tcp';
  return new MusterError('BAD_REQUEST', `${instance.url} gets only HTTP requests: ${remedy}`);
}

function createNotEncryptedError({ instance }: Target): MusterError {
  const { service, id, url } = instance;
  const remedy = 'use http:// in the request to allow unencrypted instances';
  return new MusterError(
    'BAD_REQUEST',
    `https://${service}.muster: ${service}/${id} is registered with ${url}; ${remedy}`,
  );
}
