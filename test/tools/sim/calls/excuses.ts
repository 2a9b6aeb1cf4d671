/**
 * Every reason for which the simulator lets a call fail or go astray. Each is one function with a name, which
 * `docs/internals/testing.md` explains, and each use is counted. An excuse looks only at what the simulator has done and what the
 * registry has told the caller, and never at the caller's own state.
 */
import { type Delivery, type SimCall, TIMEOUT_MS } from './call.ts';
import { type Fleet, isHealthy, type SimInstance } from './fleet.ts';
import type { Knowledge } from './knowledge.ts';
import { LIMITS } from './limits.ts';
import type { Server } from './network.ts';
import type { SimRegistry } from './registry.ts';

/** The first function that returns true gives its name to the excuse. */
export type Excuses<Case> = Readonly<Record<string, (it: Case) => boolean>>;

/** What an excuse may look at. */
export type Facts = {
  readonly call: SimCall;
  readonly nowMs: number;
  readonly fleet: Fleet;
  readonly registry: SimRegistry;
  readonly told: Knowledge;
  /** The time at which each server last got a request that fails everywhere. */
  readonly badRequestAtMs: ReadonlyMap<Server, number>;
  /** The most that repeats and second connections can have taken from the retry budget, beyond what it has regained. */
  readonly budgetSpent: number;
};

/** A call reaches its server this long after the caller has chosen it, at the latest. */
const CONNECT_MS = 2;

/** Returns those of the instances that have been healthy throughout the call. */
const stayedHealthy = (instances: readonly SimInstance[], { beganMs }: SimCall): SimInstance[] =>
  instances.filter((instance) => isHealthy(instance) && (instance.changedAtMs ?? 0) <= beganMs);

/** A caller that has missed an instance's new key knows that instance only by the revoked one. */
const seemsRevoked = ({ id }: SimInstance, told: Knowledge) => told.revokedAtMs.has(told.known.get(id));

/** Whether the caller knew an instance that it may call and that would have answered. */
export const knewHealthy = ({ call, told }: Facts): boolean =>
  stayedHealthy(call.known, call).some((instance) => !seemsRevoked(instance, told));

/** Whether the call has met a frozen member, before the caller must have left it. */
const metFrozenMember = ({ call, registry }: Facts) =>
  registry.hasFrozenMember && call.beganMs < registry.frozenAtMs + LIMITS.frozenMs;

/** Returns the deliveries whose connections broke without a response. */
export const listBreaks = ({ deliveries }: SimCall): Delivery[] =>
  deliveries.filter(({ brokeAtMs }) => brokeAtMs !== undefined);

/** Whether the request got no response at its last receiver, and was not sent again. */
const isLost = ({ deliveries }: SimCall) => deliveries.at(-1)?.brokeAtMs !== undefined;

/** These hold for any failed call. */
export const FAILURE_EXCUSES: Excuses<Facts> = {
  'bad-request': ({ call }) => call.fault !== undefined && call.deliveries.length > 0,
  'bad-instance': ({ call }) => !isLost(call) && call.deliveries.at(-1)?.isBad === true,
  // A frozen member may deliver a refusal long after it has been lifted, and so end the calls that are under way then.
  'permission-withdrawn': ({ call, registry, told }) =>
    call.beganMs <= told.refused.toMs &&
    call.beganMs <= Math.max(registry.deniedUntilMs + LIMITS.reconnectMs, told.refused.fromMs),
  'no-healthy-instance': ({ call }) => stayedHealthy(call.healthy, call).length === 0,
  'not-idempotent': ({ call }) => isLost(call) && call.method === 'POST',
  'repeated-twice': ({ call }) => listBreaks(call).length > LIMITS.repeats,
  'suspected-of-crashes': ({ call }) =>
    isLost(call) && listBreaks(call).filter(({ wasBreaking }) => !wasBreaking).length >= LIMITS.crashes,
  'last-instance': (it) =>
    listBreaks(it.call).some(({ wasBreaking }) => !wasBreaking) && listAlwaysHealthy(it).length <= 1,
  'retry-budget': ({ call, budgetSpent }) => isLost(call) && budgetSpent >= LIMITS.budget.most - 1,
  'no-time-to-repeat': ({ call, nowMs }) => {
    const brokeAtMs = listBreaks(call).at(-1)?.brokeAtMs ?? Number.NEGATIVE_INFINITY;
    const hasTimedOut = nowMs >= call.beganMs + TIMEOUT_MS;
    return hasTimedOut && nowMs - brokeAtMs <= (call.vanishedHosts + 1) * LIMITS.connectDelayMs;
  },
};

/** These hold only if the caller knew no healthy instance. */
export const OUTDATED_EXCUSES: Excuses<Facts> = {
  'new-instance': ({ call, registry }) =>
    !stayedHealthy(call.findable, call).some(({ id }) => registry.has(id)),
  'registry-away': ({ registry }) => !registry.isReachable || registry.refusal !== undefined,
  // A frozen member may deliver a refusal long after it has been lifted.
  reconnecting: ({ call, registry, told }) =>
    call.beganMs < Math.max(registry.interruptedAtMs, told.endedAtMs) + LIMITS.reconnectMs,
  'frozen-before-welcome': ({ call, registry }) =>
    registry.hasFrozenMember && call.beganMs < registry.heldSocketAtMs + LIMITS.welcomeMs,
  'frozen-before-list': (it) => it.told.awaitsList && metFrozenMember(it),
  'frozen-after-slow-welcome': (it) => it.registry.hasWelcomedLate && metFrozenMember(it),
  'frozen-while-refused': (it) => it.call.beganMs <= it.told.refused.toMs && metFrozenMember(it),
  'member-resumes': ({ call, registry }) => call.beganMs < registry.resumedAtMs + LIMITS.burstMs,
  'vanished-hosts': ({ call, fleet }) => {
    const waits = call.vanishedHosts + (fleet.instances[0]?.waitMs ? 1 : 0);
    return LIMITS.newsMs + waits * LIMITS.connectDelayMs > TIMEOUT_MS;
  },
};

/** A call has reached something else than a living instance at `url`. */
type Astray = Facts & { readonly url: string };

export const FORWARDER_EXCUSES: Excuses<Astray> = {
  'still-registered': ({ call, told, url }) => !told.expiries.has(url) || call.listed.includes(url),
  'not-probed-yet': ({ call, fleet, told, url }) => {
    const { takesMs, pauseMs } = LIMITS.probe;
    const expiredAtMs = told.expiries.get(url)?.atMs as number;
    const endedAtMs = fleet.findEndMs(url);
    const probedAtMs = endedAtMs < expiredAtMs ? expiredAtMs : endedAtMs + takesMs + pauseMs;
    return call.beganMs <= probedAtMs + takesMs;
  },
};

export const STRANGER_EXCUSES: Excuses<Astray> = {
  'still-registered': ({ nowMs, told, url }) =>
    told.listedUrls.includes(url) || nowMs <= (told.expiries.get(url)?.leaseEndMs ?? 0) + CONNECT_MS,
  'already-connecting': ({ nowMs, fleet, url }) => nowMs <= fleet.findEndMs(url) + CONNECT_MS,
};

/** A call has reached an instance that should get none. */
type Unwanted = Facts & { readonly instance: SimInstance };

export const DEREGISTERED_EXCUSES: Excuses<Unwanted> = {
  // The registration of a dead instance may outlast the heir of its port.
  'inherited-port': ({ call, fleet, instance }) =>
    fleet.isHeir(instance) && call.listed.includes(instance.url),
};

export const REVOKED_EXCUSES: Excuses<Unwanted> = {
  // The registration of a dead instance leads to whichever server has its port now.
  'inherited-port': ({ call, fleet, told, instance }) =>
    fleet.isHeir(instance) && (call.listed.includes(instance.url) || !told.known.has(instance.id)),
  'unseen-login': ({ told, instance }) => !told.seenLogins.has(instance.loginId),
};

/** One request has crashed too many instances. The caller may have taken some of them for dead already. */
type Crashes = Facts & {
  /** The servers that have reset a request that fails everywhere. */
  readonly resetters: ReadonlySet<Server>;
};

export const CRASH_EXCUSES: Excuses<Crashes> = {
  'seemed-dead': ({ call, fleet, resetters }) =>
    call.crashed.filter((instance) => !fleet.isHeir(instance) && !resetters.has(instance)).length <=
    LIMITS.crashes,
};

/** A healthy instance is ejected. */
type Blame = {
  /** The operations that fail everywhere, and that this instance has been sent. */
  readonly operations: ReadonlySet<string>;
};

export const BLAME_EXCUSES: Excuses<Blame> = {
  'many-bad-operations': ({ operations }) => operations.size >= LIMITS.badOperations,
};

/** A bad instance has got more calls than `LIMITS.badCalls`. */
type Excess = Unwanted & {
  /** The times of its calls within the window. */
  readonly times: readonly number[];
  /** The calls that it may get without an excuse. */
  readonly bound: number;
  /** The number of calls within the window to other instances that hung. */
  readonly hungElsewhere: number;
  readonly perSecond: number;
  readonly hasAffinity: boolean;
};

/** Returns the instances that the caller has had no reason to doubt. */
export const listAlwaysHealthy = ({ call, told }: Facts): SimInstance[] =>
  call.known.filter(
    (instance) => isHealthy(instance) && instance.changedAtMs === undefined && !seemsRevoked(instance, told),
  );

export const CHOICE_EXCUSES: Excuses<Facts> = {
  'just-failed-a-bad-request': (it) =>
    listAlwaysHealthy(it).every(
      (instance) =>
        it.nowMs - (it.badRequestAtMs.get(instance) ?? Number.NEGATIVE_INFINITY) <= LIMITS.comparisonMs,
    ),
};

/** Each function returns a number of further calls. They add up. */
const ALLOWANCES: Readonly<Record<string, (it: Excess) => number>> = {
  // Calls avoid a stalled instance after a second. But a key stays until its instance is ejected, which takes two timeouts.
  'hang-unnoticed': ({ instance, times, perSecond, hasAffinity }) => {
    if (instance.behaviour !== 'hung') return 0;
    if (!hasAffinity) return perSecond;

    const countWithinTimeout = (fromMs: number) =>
      times.filter((atMs) => atMs >= fromMs && atMs < fromMs + TIMEOUT_MS).length;
    return 2 * Math.max(...times.map(countWithinTimeout));
  },
  // The caller judges such a server once for its own registration, and once for its predecessor's.
  'inherited-port': ({ call, instance, bound }) =>
    bound * Math.max(0, call.listed.filter((url) => url === instance.url).length - 1),
  'many-bad-instances': ({ fleet }) => {
    const bad = fleet.running.filter(({ behaviour }) => behaviour !== 'healthy');
    return Math.max(0, bad.length - LIMITS.search.covered) * LIMITS.search.calls;
  },
  'compared-with-a-hung-one': ({ hungElsewhere }) =>
    Math.min(hungElsewhere, LIMITS.search.hungRounds) * LIMITS.search.calls,
  // Only its removal shows the caller that such an instance had registered again, so the calls before that do not count.
  'relisted-after-a-wipe': ({ instance, times, told }) =>
    times.filter((atMs) => atMs < (told.relistedRemovedAtMs.get(instance.id) ?? 0)).length,
};

/** An excess is put down to the allowance with which the sum of the allowances covers it. */
export const EXCESS_EXCUSES: Excuses<Excess> = Object.fromEntries(
  Object.keys(ALLOWANCES).map((name, index) => {
    const allowances = Object.values(ALLOWANCES).slice(0, index + 1);
    return [name, (it) => it.times.length <= allowances.reduce((sum, allow) => sum + allow(it), it.bound)];
  }),
);

/** What the simulated operator and the crashes have left of a service with versions. */
export type Versions = {
  /** The number of instances that are up and answer. */
  readonly working: number;
  /** Those of them whose version is neither the canary nor rolled back. */
  readonly usual: number;
  /** The number of instances that are listed as up, but dead. */
  readonly dead: number;
};

export const CANARY_FAILURE_EXCUSES: Excuses<Versions> = {
  'no-healthy-instance': ({ working }) => working === 0,
};

export const SURPLUS_EXCUSES: Excuses<Versions> = {
  'no-other-version': ({ usual }) => usual === 0,
};

export const SHORTFALL_EXCUSES: Excuses<Versions> = {
  // The share of a dead version is divided by the instances' weights.
  'dead-instances': ({ dead }) => dead > 0,
};

export const SCENE_EXCUSES: Excuses<{ readonly seed: number; readonly passes: (seed: number) => boolean }> = {
  // The times and shares of a short run vary widely, so they count only if two other sequences of requests fail as well.
  chance: ({ seed, passes }) => passes(seed + 1) || passes(seed + 2),
};
