/** One seed of the callers' simulator: the SDK's view, balancer and retries, on virtual time, against a failing fleet. */

import { setImmediate } from 'node:timers/promises';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { RetainingSource, ServicePool } from '@muster/calls';
import type { ServerFrame } from '@muster/contract';
import type { Dispatcher } from 'undici';
import { ProbeBudget } from '../../../../packages/calls/src/load/load-meter.ts';
import { CONSECUTIVE_FAILURES } from '../../../../packages/calls/src/pick/outlier-detection.ts';
import { SILENT_LOGGER } from '../../../../packages/sdk/src/core/events.ts';
import { BURST_PAUSE_MS, SUBSCRIBE_BACKOFF } from '../../../../packages/sdk/src/core/limits.ts';
import { watchStore } from '../../../../packages/sdk/src/node/discovery/cached-view.ts';
import { MemberCheck } from '../../../../packages/sdk/src/node/discovery/member-check.ts';
import {
  createWithdrawalTest,
  PermittedView,
} from '../../../../packages/sdk/src/node/discovery/permitted-view.ts';
import { followRouting, isCatchingUp } from '../../../../packages/sdk/src/node/discovery/view-manager.ts';
import { type Diff, LiveServiceView } from '../../../../packages/sdk/src/services/service-view.ts';
import { Connection } from '../../../../packages/sdk/src/transport/connection.ts';
import { Endpoints } from '../../../../packages/sdk/src/transport/endpoints.ts';
import { runCanarySeed } from './canaries.ts';
import { Fleet, SERVICE, type SimInstance } from './fleet.ts';
import { type Fault, type Forwarder, readFault, type Server, SimNetwork, STRANGER } from './network.ts';
import { MEMBERS, SimRegistry } from './registry.ts';
import { runSceneSeed, type SceneInvariant } from './scenes.ts';

/**
 * - `misdirected`: a call reached another service.
 * - `unsent`: a call failed without reaching any instance, although the caller knew a healthy one.
 * - `unbounded`: a bad instance got too many calls, although the caller knew one that had always been healthy.
 * - `deregistered`: a call went to an instance whose deregistration the caller had seen.
 * - `duplicate`: a POST reached two instances.
 * - `unready`: a call went to an instance that had never been ready.
 * - `outdated`: a call failed without reaching any instance, although a member that the caller could reach listed a healthy one.
 * - `expired`: a call went to the forwarder of an instance that was dead and had expired.
 * - `stranger`: a call went to an unregistered program at the port of an instance whose lease had ended.
 * - `crashes`: one request ended three instances.
 * - `blamed`: an instance that had always been healthy was ejected for requests that fail everywhere.
 * - `revoked`: a call went to an instance after the caller was told that its login is revoked.
 * - `refused`: a call went out after the store that had listed the instances refused the caller.
 * - `canary`: a canary got more than its step, or a version got less than the share that it was given. See `canaries.ts`.
 * - `unfinished`: a call ended twice, or still counts as in flight.
 */
export type Invariant =
  | 'misdirected'
  | 'unsent'
  | 'unbounded'
  | 'deregistered'
  | 'duplicate'
  | 'unready'
  | 'outdated'
  | 'expired'
  | 'stranger'
  | 'crashes'
  | 'blamed'
  | 'revoked'
  | 'refused'
  | 'canary'
  | 'unfinished'
  | SceneInvariant;
export type Result = {
  readonly calls: number;
  readonly violation: { readonly invariant: Invariant; readonly text: string } | undefined;
  readonly timeline: readonly string[];
};

/** A scene with queues takes as long as fifty outages, so only one seed in so many also has one. */
export const SCENE_EVERY = 20;
/** One seed in so many also has a history of rules and rollouts. */
const CANARY_EVERY = 4;
/** One seed in so many also has revoked and refused logins. */
const LOGINS_EVERY = 3;
/** In one seed in so many, strangers take the ports of instances. */
const STRANGERS_EVERY = 7;
const RUN_MS = 120_000;
const STEP_MS = 250;
/** This is shorter than the SDK's timeout for connecting. */
const TIMEOUT_MS = 2_500;
/** A bad instance may get so many calls in a window, besides those that begin before the first of them can have failed. */
const BOUND = { windowMs: 30_000, hung: 12, failing: 20, flaky: 70 } as const;
/**
 * While nothing succeeds, a caller tries one more instance after each round of failures. `BOUND` covers that search among `covered` bad
 * instances, and each further one may cost another round. A hung instance looks merely slow until it is stalled, which may take
 * `hungRounds` more.
 */
const SEARCH = { covered: 3, hungRounds: 2, callsPerRound: CONSECUTIVE_FAILURES + 1 } as const;
/** A healthy instance that has failed a bad request looks no better than a bad instance, until the caller has had this long to compare them. */
const COMPARISON_MS = 2_000;
/** A caller has learned of an instance after `listedMs`, and has found its way back to the registry after `reconnectMs`. */
const NEWS = { listedMs: 1_100, reconnectMs: 20_000 } as const;
/** A probe has finished after `takesMs`, and the next begins within `pauseMs`. */
const PROBE = { takesMs: 6_500, pauseMs: 22_500 } as const;
/** A call reaches its server this long after the caller has chosen it, at the latest. */
const CONNECT_MS = 2;

type SimCall = {
  readonly method: 'GET' | 'POST';
  readonly beganMs: number;
  /** The instances that the caller knew when the call began, and that were healthy then. */
  readonly healthy: readonly SimInstance[];
  /** The URLs that were registered then, perhaps still by a dead instance. */
  readonly listed: readonly (string | undefined)[];
  /** The instances that were healthy then, and that the caller could have learned of. */
  readonly findable: readonly SimInstance[];
  received: number;
  /** The number of instances that the request has ended, if it is one that does. */
  kills: number | undefined;
};

class Run {
  readonly timeline: string[] = [];
  readonly calls: SimCall[] = [];
  violation: Result['violation'];
  readonly #clock = new ManualClock();
  readonly #prng: Prng;
  readonly #fleet: Fleet;
  readonly #registry: SimRegistry;
  readonly #network: SimNetwork;
  readonly #source: RetainingSource;
  readonly #service: ServicePool;
  readonly #hasAffinity: boolean;
  readonly #perSecond: number;
  /** The ids that the caller has seen as up, each with the login that it had then. */
  readonly #known = new Map<string, string | undefined>();
  /** The times at which the caller saw ids deregister. */
  readonly #deregistered = new Map<string, number>();
  /** The times at which the caller saw the instances at URLs expire. */
  readonly #expired = new Map<string | undefined, number>();
  /** The times at which the leases of those instances ended. A wipe removes an instance before its lease ends. */
  readonly #leaseEnds = new Map<string | undefined, number>();
  /** The store of the view's last change. */
  #shownEpoch = '';
  /** The times of the recent calls to each instance while it was bad. */
  readonly #badCalls = new Map<string, number[]>();
  /** The times at which the caller compared a failing instance with one that hung. */
  readonly #hungComparisons: number[] = [];
  /** The revision at which each id has registered, as the caller last heard it. */
  readonly #createRevisions = new Map<string, number>();
  readonly #badOperations = new Set<string>();
  readonly #resetters = new Set<Server>();
  /** The time at which each server last got a request that fails everywhere. */
  readonly #badRequestAtMs = new Map<Server, number>();
  /** The logins of the registrations that the caller has seen. It cannot know whose server any other login stands for. */
  readonly #seenLogins = new Set<string | undefined>();
  /** The times at which the caller was told of revoked logins. */
  readonly #revoked = new Map<string, number>();
  /** When the caller was refused its list, and when it got a list again. */
  #refused = { fromMs: Number.NEGATIVE_INFINITY, toMs: Number.NEGATIVE_INFINITY };
  /** The time at which the caller last heard that its subscription has ended. */
  #endedAtMs = Number.NEGATIVE_INFINITY;
  /** The time at which the caller's latest subscription was accepted. */
  #subscribedAtMs = Number.NEGATIVE_INFINITY;
  /** The store of the caller's latest socket. */
  #epoch = '';
  readonly #view: PermittedView;

  constructor(seed: number) {
    const clock = this.#clock;
    const prng = (this.#prng = new Prng(seed));
    const zones = prng.pick([[undefined], ['a', 'b'], ['a', 'b', 'c']]);
    this.#hasAffinity = prng.chance(0.3);
    this.#perSecond = prng.pick([0.2, 2, 5, 20]);
    this.#note(`${this.#perSecond} calls a second from zone ${zones[0]}, affinity: ${this.#hasAffinity}`);
    const registry = (this.#registry = new SimRegistry(clock));
    const network = (this.#network = new SimNetwork(clock, prng, (...request) =>
      this.#onRequest(...request),
    ));
    const note = (line: string) => this.#note(line);
    this.#fleet = new Fleet({
      clock,
      prng,
      registry,
      network,
      zones,
      note,
      sendKiller: () => this.#call(true),
      sendBad: (fault) => this.#call(false, fault),
    });
    const common = { clock, prng, logger: SILENT_LOGGER, namespace: undefined };
    const endpoints = new Endpoints(MEMBERS, clock, prng);
    const connection = new Connection({
      ...common,
      endpoints,
      transport: registry,
      headers: {},
      clientName: 'caller',
    });
    const check = new MemberCheck(connection, clock);
    const live = new LiveServiceView(SERVICE, { calls: true }, { ...common, connection });
    const view = new PermittedView(live, createWithdrawalTest(connection));
    const { openPool, openProbeConnection, probe, confirm } = network;
    const isStoreReplaced = watchStore(view);
    this.#source = new RetainingSource(view, { clock, prng, probe, confirm, isStoreReplaced });
    const refresh = (done: () => void) => !isCatchingUp(view) && check.run('key', done);
    this.#service = new ServicePool(SERVICE, this.#source, {
      clock,
      prng,
      openPool,
      openProbeConnection,
      probeBudget: new ProbeBudget(() => ({ active: 0, idle: 0 })),
      refresh,
      waits: true,
      zone: zones[0],
    });
    this.#view = view;
    followRouting(this.#service, SERVICE, view, {});
    registry.onFrame = (frame) => this.#onFrame(frame);
    view.on('change', (diff) => this.#onChange(diff));
  }

  async run(hasLoginFaults: boolean, hasStrangers: boolean): Promise<void> {
    const clock = this.#clock;
    for (let i = this.#prng.int(1, 6); i > 0; i--) this.#fleet.start();
    for (let i = this.#prng.int(1, 8); i > 0; i--)
      clock.schedule(this.#prng.int(100, RUN_MS * 0.7), () => this.#fleet.disturb());
    for (let i = hasLoginFaults ? this.#prng.int(1, 3) : 0; i > 0; i--)
      clock.schedule(this.#prng.int(100, RUN_MS * 0.7), () => this.#fleet.disturbLogins());
    if (hasStrangers) clock.schedule(this.#prng.int(100, RUN_MS * 0.4), () => this.#fleet.admitStrangers());
    while (clock.nowMs() < RUN_MS && !this.violation) {
      // The registration of a slow starter runs on promises.
      for (let leftMs = this.#prng.exponential(1000 / this.#perSecond); leftMs > 0; leftMs -= STEP_MS) {
        clock.advance(Math.min(leftMs, STEP_MS));
        if (this.#fleet.hasStarters) await setImmediate();
      }
      this.#call();
      // `NO_INSTANCE` is the only outcome that waits for a promise.
      await undefined;
    }
    clock.advance(60_000);
    const busy = this.#service.explain().instances.find(({ inFlight }) => inFlight !== 0);
    if (busy) this.#fail('unfinished', `${busy.instance.id} has ${busy.inFlight} calls in flight`);
  }

  #call(isKiller = false, fault?: Fault): void {
    const clock = this.#clock;
    const method = isKiller ? 'GET' : this.#prng.pick(['GET', 'POST'] as const);
    const healthy = this.#fleet.instances.filter((one) => this.#known.has(one.id) && isHealthy(one));
    const listed = this.#source.all.filter(({ suspect }) => !suspect).map(({ url }) => url);
    const beganMs = clock.nowMs();
    const findable = this.#fleet.instances.filter(
      (one) => isHealthy(one) && this.#registry.isUpSince(one.id, beganMs - NEWS.listedMs),
    );
    const kills = isKiller ? 0 : undefined;
    const call: SimCall = { method, beganMs, healthy, listed, findable, received: 0, kills };
    const path = `/${this.calls.push(call) - 1}${fault ? `/${fault}` : ''}`;
    if (fault) this.#badOperations.add(`${method} ${fault}`);
    const late = () => Object.assign(new Error('the call timed out'), { name: 'TimeoutError' });
    let abort: ((reason: Error) => void) | undefined;
    let state: 'open' | 'late' | 'ended' = 'open';
    const timer = clock.schedule(TIMEOUT_MS, () => {
      state = 'late';
      this.#onFailure(call, late());
      abort?.(late());
    });
    const end = (error?: Error) => {
      if (state === 'ended') this.#fail('unfinished', `${path} ended twice`);
      if (state === 'open' && error) this.#onFailure(call, error);
      state = 'ended';
      clock.cancel(timer);
      // An instance that is the first to fail three operations, and gets no others, cannot be told from a bad one.
      if (fault && this.#badOperations.size < 3) this.#checkBlame();
    };
    const handler = {
      onConnect: (given: (reason: Error) => void) => (state === 'late' ? given(late()) : (abort = given)),
      onHeaders: () => true,
      onComplete: () => end(),
      onError: end,
    };
    const affinity = this.#hasAffinity ? `key ${this.#prng.int(1, 10)}` : undefined;
    const options = { origin: `http://${SERVICE}.muster`, method, path, affinity };
    this.#service.dispatch(options, handler as unknown as Dispatcher.DispatchHandler);
  }

  #checkBlame(): void {
    const { instances } = this.#fleet;
    for (const { instance, why } of this.#service.explain().instances) {
      const known = instances.find(({ id }) => id === instance.id) as SimInstance;
      if (isHealthy(known) && known.changedAtMs === undefined && why.includes(' s more'))
        this.#fail('blamed', `${known.id} is ${why}`);
    }
  }

  #onFailure({ received, healthy, findable, beganMs }: SimCall, error: Error): void {
    if (received > 0 || beganMs <= this.#refused.toMs) return;
    const isStillHealthy = (one: SimInstance) => isHealthy(one) && (one.changedAtMs ?? 0) <= beganMs;
    const missed = healthy.find((one) => isStillHealthy(one) && !this.#seemsRevoked(one));
    if (missed) this.#fail('unsent', `${error.message}, although ${missed.id} is healthy`);
    const { isReachable, refusal, interruptedAtMs, resumedAtMs } = this.#registry;
    if (!isReachable || refusal || interruptedAtMs > beganMs - NEWS.reconnectMs) return;
    // What a member sends when it resumes is a burst, of which a view may take a part late.
    if (resumedAtMs > beganMs - 2 * BURST_PAUSE_MS) return;
    // A frozen member may deliver a refusal long after it has been lifted, and the caller then backs off.
    if (this.#endedAtMs > beganMs - SUBSCRIBE_BACKOFF.maxMs) return;
    // After a slow welcome a caller is patient with its member, so that a fleet does not add connections to an overloaded registry.
    if (this.#registry.hasWelcomedLate && this.#registry.hasFrozenMember) return;
    // For the same reason, only heartbeats notice a member that freezes between its welcome and its snapshot.
    if (isCatchingUp(this.#view) && this.#registry.hasFrozenMember) return;
    // Each host that is gone takes a tenth of the call's time, and so does the wait for their load.
    const goneMax = this.#fleet.instances[0]?.waitMs ? 4 : 5;
    if ([...this.#network.ports.values()].filter((port) => port === 'vanished').length > goneMax) return;
    const unknown = findable.find((one) => isStillHealthy(one) && this.#registry.has(one.id));
    if (unknown) this.#fail('outdated', `${error.message}, although ${unknown.id} is registered`);
  }

  /** Until a probe has found out, an expired instance may be called as a last resort. */
  #onForwarded(call: SimCall, url: string): void {
    const expiredAtMs = this.#expired.get(url);
    const endedAtMs = this.#fleet.instances.findLast((one) => one.url === url)?.endedAtMs as number;
    if (expiredAtMs === undefined || call.listed.includes(url)) return;
    const probedAtMs = endedAtMs < expiredAtMs ? expiredAtMs : endedAtMs + PROBE.takesMs + PROBE.pauseMs;
    if (call.beganMs > probedAtMs + PROBE.takesMs)
      this.#fail('expired', `the forwarder at ${url} got a call`);
  }

  /** While its registration lasts, nothing tells a dead instance from the stranger at its port. */
  #onStranger(url: string): void {
    const isListed = this.#view.all.some((instance) => instance.url === url);
    const leaseEndMs = this.#leaseEnds.get(url) ?? Number.POSITIVE_INFINITY;
    const endedAtMs = this.#fleet.instances.findLast((one) => one.url === url)?.endedAtMs as number;
    if (!isListed && this.#clock.nowMs() > Math.max(leaseEndMs, endedAtMs) + CONNECT_MS)
      this.#fail('stranger', `the stranger at ${url} got a call`);
  }

  #kill(call: SimCall, instance: SimInstance): void {
    this.#note(`a request crashes ${instance.id}`);
    // The caller may take an instance at an inherited port for its dead predecessor.
    const isHeir = this.#fleet.instances.find(({ url }) => url === instance.url) !== instance;
    // It may also take one that has reset a bad request for dead already.
    if (!isHeir && !this.#resetters.has(instance) && (call.kills = (call.kills ?? 0) + 1) > 2)
      this.#fail('crashes', `${instance.id} is the third`);
    this.#fleet.end(instance, 'dies');
  }

  #onRequest(server: Server | Forwarder, path: string, url: string): void {
    const call = this.calls[Number(path.split('/')[1])] as SimCall;
    const nowMs = this.#clock.nowMs();
    if ('closesAfterMs' in server) {
      call.received++;
      return this.#onForwarded(call, url);
    }
    if (server.service === STRANGER) {
      call.received++;
      return this.#onStranger(url);
    }
    this.#checkLogins(call, server as SimInstance);
    if (server.behaviour === 'unready') this.#fail('unready', `${server.id} got ${path}`);
    if (server.service !== SERVICE) this.#fail('misdirected', `${server.service} got ${path}`);
    if (++call.received > 1 && call.method === 'POST')
      this.#fail('duplicate', `${server.id} got ${path} too`);
    if (this.#isKnownToHaveLeft(call, server as SimInstance))
      this.#fail('deregistered', `${server.id} got ${path}`);
    if (call.kills !== undefined) return this.#kill(call, server as SimInstance);
    if (readFault(path) === 'reset') this.#resetters.add(server);
    if (readFault(path)) this.#badRequestAtMs.set(server, nowMs);
    const { behaviour } = server;
    if (behaviour === 'hung' && this.#isComparing()) this.#hungComparisons.push(nowMs);
    const hasChoice = call.healthy.some((one) => this.#looksHealthy(one, nowMs) && !this.#seemsRevoked(one));
    if (behaviour === 'healthy' || behaviour === 'unready' || !hasChoice || readFault(path)) return;
    const sinceMs = Math.max(nowMs - BOUND.windowMs, (server as SimInstance).changedAtMs ?? 0);
    const times = [...(this.#badCalls.get(server.id) ?? []).filter((atMs) => atMs >= sinceMs), nowMs];
    this.#badCalls.set(server.id, times);
    const unnoticedCalls = behaviour === 'hung' ? this.#countUnnoticedCalls(times) : 0;
    // The caller judges a server that has inherited a port once for its own registration, and once for its predecessor's.
    const registrations = Math.max(1, call.listed.filter((listedUrl) => listedUrl === url).length);
    if (times.length > registrations * BOUND[behaviour] + unnoticedCalls + this.#countSearchCalls(sinceMs))
      this.#fail('unbounded', `${server.id} is ${behaviour}, and got ${times.length} calls`);
  }

  #isKnownToHaveLeft({ beganMs, listed }: SimCall, { id, url }: SimInstance): boolean {
    const leftAtMs = this.#deregistered.get(id) ?? Number.POSITIVE_INFINITY;
    // The registration of a dead instance may outlast the heir of its port, and then the heir's answers keep it as a suspect.
    const isOutlasted = listed.includes(url) || (this.#expired.get(url) ?? 0) > leftAtMs;
    return leftAtMs < beganMs && !isOutlasted;
  }

  /**
   * Returns how many of the calls at `times` a hung instance may get before the caller can tell. Calls avoid a stalled instance after a
   * second. But a key stays with its instance until that is ejected, which takes two timeouts, and calls come in bursts.
   */
  #countUnnoticedCalls(times: readonly number[]): number {
    if (!this.#hasAffinity) return this.#perSecond;

    const countWithinTimeout = (fromMs: number) =>
      times.filter((atMs) => atMs >= fromMs && atMs < fromMs + TIMEOUT_MS).length;
    return 2 * Math.max(...times.map(countWithinTimeout));
  }

  #isComparing(): boolean {
    return this.#service.explain().last?.why.startsWith('a comparison') === true;
  }

  #countSearchCalls(sinceMs: number): number {
    const bad = this.#fleet.instances.filter((one) => one.state === 'up' && one.behaviour !== 'healthy');
    const furtherRounds = Math.max(0, bad.length - SEARCH.covered);
    const unanswered = this.#hungComparisons.filter((atMs) => atMs >= sinceMs);
    const hungRounds = Math.min(unanswered.length, SEARCH.hungRounds);
    return (furtherRounds + hungRounds) * SEARCH.callsPerRound;
  }

  #looksHealthy(instance: SimInstance, nowMs: number): boolean {
    const badRequestAtMs = this.#badRequestAtMs.get(instance) ?? Number.NEGATIVE_INFINITY;
    return (
      isHealthy(instance) && instance.changedAtMs === undefined && nowMs - badRequestAtMs > COMPARISON_MS
    );
  }

  /** A caller that has missed an instance's new key knows that instance only by the revoked one. */
  #seemsRevoked({ id }: SimInstance): boolean {
    return this.#revoked.has(this.#known.get(id) ?? '');
  }

  #checkLogins({ beganMs, listed }: SimCall, { id, url, loginId }: SimInstance): void {
    const { fromMs, toMs } = this.#refused;
    if (fromMs < beganMs && this.#clock.nowMs() < toMs) this.#fail('refused', `${id} got a call`);

    // The registration of a dead instance leads to whichever server has its port now.
    const isHeir = this.#fleet.instances.find((instance) => instance.url === url)?.id !== id;
    const toldAtMs = this.#revoked.get(loginId) ?? Number.POSITIVE_INFINITY;
    const isRevoked = this.#seenLogins.has(loginId) && toldAtMs < beganMs;
    // A caller that has never seen the heir's registration cannot know that the port has changed hands.
    const isMistaken = isHeir && (listed.includes(url) || !this.#known.has(id));
    // What a member or a subscription sends when it resumes is a burst, of which a view may take the deletion late.
    const burstAtMs = Math.max(this.#registry.resumedAtMs, this.#subscribedAtMs);
    const isInBurst = burstAtMs > beganMs - 2 * BURST_PAUSE_MS;
    // A subscription that ends in the middle of such a burst never brings the deletion.
    const lacksDeletion = isInBurst || (this.#endedAtMs > this.#subscribedAtMs && listed.includes(url));
    if (isRevoked && !isMistaken && !lacksDeletion) this.#fail('revoked', `${id} got a call`);
  }

  #onFrame(frame: ServerFrame): void {
    const nowMs = this.#clock.nowMs();
    if (frame.t === 'welcome') this.#epoch = frame.epoch;
    if (frame.t === 'end') this.#endedAtMs = nowMs;
    if (frame.t === 'subd') {
      this.#subscribedAtMs = nowMs;
      this.#refused.toMs = Math.min(this.#refused.toMs, nowMs);
    }
    if (frame.t === 'routing')
      for (const loginId of frame.services[0]?.revoked?.logins ?? [])
        this.#revoked.set(loginId, this.#revoked.get(loginId) ?? nowMs);

    const isDenied = frame.t === 'end' && frame.problem?.status === 403;
    if (isDenied && this.#epoch === this.#view.epoch && this.#refused.toMs <= nowMs) {
      this.#refused = { fromMs: nowMs, toMs: Number.POSITIVE_INFINITY };
      this.#known.clear();
    }
  }

  #onChange({ added, changed, removed }: Diff): void {
    const leaseLeftMs = this.#view.epoch === this.#shownEpoch ? 0 : this.#fleet.ttlMs;
    this.#shownEpoch = this.#view.epoch;
    // A new registration may be a new process, which gets a fresh start.
    for (const { id, status, loginId, createRevision } of [...added, ...changed.map(({ after }) => after)]) {
      this.#badCalls.delete(id);
      this.#createRevisions.set(id, createRevision);
      this.#seenLogins.add(loginId);
      if (status === 'up') this.#known.set(id, loginId);
    }
    for (const { instance, reason } of removed) {
      // A view reports no change if a wiped store has the same instance again, so only its removal shows the new registration.
      if (instance.createRevision !== this.#createRevisions.get(instance.id))
        this.#badCalls.delete(instance.id);
      this.#leaseEnds.set(instance.url, this.#clock.nowMs() + leaseLeftMs);
      if (reason === 'deregistered') this.#deregistered.set(instance.id, this.#clock.nowMs());
      else if (reason === 'expired') this.#expired.set(instance.url, this.#clock.nowMs());
    }
  }

  #fail(invariant: Invariant, text: string): void {
    if (this.violation) return;
    this.violation = { invariant, text };
    for (const { instance, why } of this.#service.explain().instances) this.#note(`${instance.id}: ${why}`);
  }

  #note(line: string): void {
    if (this.timeline.length < 1000) this.timeline.push(`${(this.#clock.nowMs() / 1000).toFixed(3)} ${line}`);
  }
}

const isHealthy = ({ state, behaviour }: SimInstance) => state === 'up' && behaviour === 'healthy';

export async function runCallsSeed(seed: number): Promise<Result> {
  const run = new Run(seed);
  await run.run(seed % LOGINS_EVERY === 0, seed % STRANGERS_EVERY === 0);
  if (!run.violation && seed % SCENE_EVERY === 0) return runSceneSeed(seed);
  if (!run.violation && seed % CANARY_EVERY === 1) return runCanarySeed(seed);
  return { calls: run.calls.length, violation: run.violation, timeline: run.timeline };
}
