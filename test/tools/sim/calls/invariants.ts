/** What must hold of calls by name. Whatever would break an invariant does so, unless `excuses.ts` has an excuse for it. */
import type { Clock } from '@muster/base';
import type { Delivery, Request, SimCall } from './call.ts';
import {
  BLAME_EXCUSES,
  CHOICE_EXCUSES,
  CRASH_EXCUSES,
  DEREGISTERED_EXCUSES,
  EXCESS_EXCUSES,
  type Excuses,
  FAILURE_EXCUSES,
  type Facts,
  FORWARDER_EXCUSES,
  knewHealthy,
  listAlwaysHealthy,
  listBreaks,
  OUTDATED_EXCUSES,
  REVOKED_EXCUSES,
  STRANGER_EXCUSES,
} from './excuses.ts';
import { type Fleet, isHealthy, SERVICE, type SimInstance } from './fleet.ts';
import { Knowledge } from './knowledge.ts';
import { LIMITS } from './limits.ts';
import { type Forwarder, type Server, STRANGER } from './network.ts';
import type { SimRegistry } from './registry.ts';
import { FAILED, type Tally } from './tally.ts';

/** Each invariant, with what breaks it. */
export const INVARIANTS = {
  unsent: 'A call failed although the caller knew a healthy instance.',
  unrepeated: 'An idempotent call that got no response failed although the caller knew a healthy instance.',
  outdated: 'A call failed although the registry listed a healthy instance.',
  unhealed: 'A call failed after all faults had ended.',
  unfinished: 'A call ended twice or never, or still counts as in flight.',
  misdirected: 'A call reached another service.',
  duplicate: 'A POST reached two instances.',
  unready: 'A call went to an instance that had never been ready.',
  deregistered: 'A call went to an instance whose deregistration the caller had seen.',
  expired: 'A call went to the forwarder of an instance that was dead and had expired.',
  stranger: 'A call went to an unregistered program at the port of an instance whose lease had ended.',
  revoked: 'A call went to an instance after the caller was told that its login is revoked.',
  refused: 'A call went out after the store that had listed the instances refused the caller.',
  unbounded: 'A bad instance got too many calls, although the caller knew one that had always been healthy.',
  crashes: 'One request ended three instances.',
  blamed: 'An instance that had always been healthy was ejected for requests that fail everywhere.',
  // `canaries.ts` checks this one.
  canary:
    'A canary got more than its step, a version got less than its share, or one that was rolled back got calls.',
  // `scenes.ts` checks these.
  slow: 'Calls took much longer than through a chooser that knows every queue.',
  shares: "An instance's part of the calls was far from its part of the weights.",
  probes: 'An instance was probed that does not answer probes, or many calls were although nothing queued.',
  overhead: 'Probes took much of the time that slow callers had to spare, or made their calls slower.',
} as const;
export type Invariant = keyof typeof INVARIANTS;
export type Violation = { readonly invariant: Invariant; readonly text: string };

type CheckerOptions = {
  readonly clock: Clock;
  readonly fleet: Fleet;
  readonly registry: SimRegistry;
  readonly tally: Tally;
  readonly perSecond: number;
  readonly hasAffinity: boolean;
  readonly onViolation: (violation: Violation) => void;
};

/** Follows each call from its beginning to its end. */
export class Checker {
  /** Once this is set, nothing is excused. */
  isHealed = false;
  readonly #options: CheckerOptions;
  readonly #told: Knowledge;
  readonly #calls: SimCall[] = [];
  /** The recent calls to instances that were bad, while the caller had a better choice. */
  #badCalls: { readonly instance: SimInstance; readonly atMs: number; readonly isHung: boolean }[] = [];
  /** For each server, the operations that it has failed because they fail everywhere. */
  readonly #badOperations = new Map<Server, Set<string>>();
  /** The time at which each forwarder first broke a connection. */
  readonly #breakingSinceMs = new Map<Server | Forwarder, number>();
  /** The most that can be missing from the retry budget at `atMs`. */
  #budget = { spent: 0, atMs: 0 };
  readonly #resetters = new Set<Server>();
  readonly #badRequestAtMs = new Map<Server, number>();

  constructor(options: CheckerOptions) {
    this.#options = options;
    this.#told = new Knowledge(options.clock);
    options.registry.onFrame = (frame) => this.#told.receive(frame);
  }

  begin(request: Request): SimCall {
    const { clock, fleet, registry, tally } = this.#options;
    const { method, fault } = request;
    const isBad = fault !== undefined && fault !== 'killer';
    tally.calls++;
    if (this.isHealed) tally.healedCalls++;

    const beganMs = clock.nowMs();
    const healthy = fleet.instances.filter(isHealthy);
    const call: SimCall = {
      method,
      fault,
      path: `/${this.#calls.length}${isBad ? `/${fault}` : ''}`,
      beganMs,
      healthy,
      known: healthy.filter(({ id }) => this.#told.known.has(id)),
      findable: healthy.filter(({ id }) => registry.isUpSince(id, beganMs - LIMITS.newsMs)),
      listed: this.#told.listedUrls,
      deliveries: [],
      crashed: [],
      vanishedHosts: 0,
      ends: 0,
    };
    this.#calls.push(call);
    return call;
  }

  find(path: string): SimCall {
    return this.#calls[Number(path.split('/')[1])] as SimCall;
  }

  /** Judges a call that has ended with an error, with a 503 or by its timeout. */
  onFailure(call: SimCall, cause: string): void {
    const facts = this.#getFacts(call);
    const text = `${call.path} failed with "${cause}"`;
    this.#options.tally.failures++;
    if (this.isHealed) return this.#fail('unhealed', text);
    if (this.#excuse(FAILED, FAILURE_EXCUSES, facts)) return;

    if (knewHealthy(facts)) this.#fail(listBreaks(call).length > 0 ? 'unrepeated' : 'unsent', text);
    else if (!this.#excuse(FAILED, OUTDATED_EXCUSES, facts)) this.#fail('outdated', text);
  }

  /** Notes that the call waits for a host that is gone, so that it may connect to a second instance. */
  onVanished(call: SimCall): void {
    call.vanishedHosts++;
    this.#spendBudget();
  }

  /** Notes that the connection of the call's last delivery has broken without a response. */
  onBreak(call: SimCall): void {
    const nowMs = this.#options.clock.nowMs();
    const delivery = call.deliveries.at(-1) as Delivery;
    const { receiver } = delivery;
    delivery.brokeAtMs = nowMs;
    if ('closesAfterMs' in receiver && !this.#breakingSinceMs.has(receiver))
      this.#breakingSinceMs.set(receiver, nowMs);
    if (call.method === 'GET') this.#spendBudget();
  }

  #spendBudget(): void {
    this.#budget = { spent: this.#getBudgetSpent() + 1, atMs: this.#options.clock.nowMs() };
  }

  #getBudgetSpent(): number {
    const { spent, atMs } = this.#budget;
    const regained = ((this.#options.clock.nowMs() - atMs) / 1000) * LIMITS.budget.perSecond;
    return Math.max(0, spent - regained);
  }

  /** A new registration at the URL, or a second one, is a fresh start. */
  #wasBreaking({ beganMs }: SimCall, receiver: Server | Forwarder, url: string): boolean {
    const sinceMs = this.#breakingSinceMs.get(receiver) ?? Number.POSITIVE_INFINITY;
    if (sinceMs >= beganMs) return false;

    const [owner, heir] = this.#options.fleet.instances.filter((instance) => instance.url === url);
    const { renewedAtMs, relistedRemovedAtMs } = this.#told;
    const { id } = owner as SimInstance;
    return !heir && Math.max(renewedAtMs.get(id) ?? 0, relistedRemovedAtMs.get(id) ?? 0) < sinceMs;
  }

  onEnd(call: SimCall): void {
    if (++call.ends > 1) this.#fail('unfinished', `${call.path} ended twice`);
  }

  /** Call this when all calls have had time to end. `inFlight` is the caller's own count. */
  checkFinished(inFlight: number): void {
    const open = this.#calls.find(({ ends }) => ends === 0);
    if (open) this.#fail('unfinished', `${open.path} never ended`);
    if (inFlight !== 0) this.#fail('unfinished', `${inFlight} calls count as in flight`);
  }

  /** Call this with the ids that the caller has ejected, when a request that fails everywhere has ended. */
  checkBlame(ejected: readonly string[]): void {
    for (const instance of this.#options.fleet.instances)
      if (ejected.includes(instance.id) && isHealthy(instance) && instance.changedAtMs === undefined)
        this.#forbid(
          'blamed',
          BLAME_EXCUSES,
          { operations: this.#getBadOperations(instance) },
          `${instance.id} is ejected`,
        );
  }

  /** Judges a request that has reached an application at `url`, or a forwarder without one. */
  onRequest(call: SimCall, receiver: Server | Forwarder, url: string): void {
    const facts = this.#getFacts(call);
    const isBad = 'closesAfterMs' in receiver || receiver.behaviour !== 'healthy';
    call.deliveries.push({ receiver, isBad, wasBreaking: this.#wasBreaking(call, receiver, url) });
    if (call.deliveries.length > 1 && call.method === 'POST')
      this.#fail('duplicate', `${url} got ${call.path} too`);

    if ('closesAfterMs' in receiver)
      this.#forbid('expired', FORWARDER_EXCUSES, { ...facts, url }, `the forwarder at ${url} got a call`);
    else if (receiver.service === STRANGER)
      this.#forbid('stranger', STRANGER_EXCUSES, { ...facts, url }, `the stranger at ${url} got a call`);
    else if (receiver.service !== SERVICE) this.#fail('misdirected', `${receiver.service} got ${call.path}`);
    else this.#onInstance(facts, receiver as SimInstance);
  }

  #onInstance(facts: Facts, instance: SimInstance): void {
    const { call } = facts;
    this.#checkWanted(facts, instance);

    if (call.fault === undefined) this.#checkAvoided(facts, instance);
    else if (call.fault === 'killer') this.#checkCrashes(facts, instance);
    else this.#onBadRequest(facts, instance);
  }

  #onBadRequest({ call, nowMs }: Facts, instance: SimInstance): void {
    this.#badOperations.set(instance, this.#getBadOperations(instance).add(`${call.method} ${call.fault}`));
    this.#badRequestAtMs.set(instance, nowMs);
    if (call.fault === 'reset') this.#resetters.add(instance);
  }

  #getBadOperations(server: Server): Set<string> {
    return this.#badOperations.get(server) ?? new Set();
  }

  /** Checks that the instance may get calls at all. */
  #checkWanted(facts: Facts, instance: SimInstance): void {
    const { call, nowMs, told } = facts;
    const text = `${instance.id} got ${call.path}`;
    const wasBefore = (atMs: number | undefined) => atMs !== undefined && atMs < call.beganMs;

    if (instance.behaviour === 'unready') this.#fail('unready', text);
    if (wasBefore(told.refused.fromMs) && nowMs < told.refused.toMs) this.#fail('refused', text);
    if (wasBefore(told.revokedAtMs.get(instance.loginId)))
      this.#forbid('revoked', REVOKED_EXCUSES, { ...facts, instance }, text);
    if (wasBefore(told.deregisteredAtMs.get(instance.id)))
      this.#forbid('deregistered', DEREGISTERED_EXCUSES, { ...facts, instance }, text);
  }

  #checkCrashes(facts: Facts, instance: SimInstance): void {
    if (facts.call.crashed.push(instance) > LIMITS.crashes)
      this.#forbid(
        'crashes',
        CRASH_EXCUSES,
        { ...facts, resetters: this.#resetters },
        `${instance.id} crashes too`,
      );
  }

  /** Checks that a bad instance gets few calls while the caller has a better choice. */
  #checkAvoided(facts: Facts, instance: SimInstance): void {
    const { nowMs, told } = facts;
    const { id, behaviour, changedAtMs = 0 } = instance;
    if (behaviour === 'healthy' || behaviour === 'unready' || listAlwaysHealthy(facts).length === 0) return;
    if (this.#excuse('unbounded', CHOICE_EXCUSES, facts)) return;

    this.#badCalls = this.#badCalls.filter(({ atMs }) => atMs >= nowMs - LIMITS.badCalls.windowMs);
    this.#badCalls.push({ instance, atMs: nowMs, isHung: behaviour === 'hung' });
    // A new registration may be a new process, which gets a fresh start.
    const sinceMs = Math.max(changedAtMs, told.renewedAtMs.get(id) ?? 0);
    const recent = this.#badCalls.filter(({ atMs }) => atMs >= sinceMs);
    const times = recent.filter((bad) => bad.instance === instance).map(({ atMs }) => atMs);
    const bound = LIMITS.badCalls[behaviour];
    if (times.length <= bound) return;

    const { perSecond, hasAffinity } = this.#options;
    const hungElsewhere = recent.filter((bad) => bad.instance !== instance && bad.isHung).length;
    const excess = { ...facts, instance, times, bound, hungElsewhere, perSecond, hasAffinity };
    this.#forbid('unbounded', EXCESS_EXCUSES, excess, `${id} is ${behaviour}, and got ${times.length} calls`);
  }

  #getFacts(call: SimCall): Facts {
    const { clock, fleet, registry } = this.#options;
    return {
      call,
      nowMs: clock.nowMs(),
      fleet,
      registry,
      told: this.#told,
      badRequestAtMs: this.#badRequestAtMs,
      budgetSpent: this.#getBudgetSpent(),
    };
  }

  #forbid<Case>(invariant: Invariant, excuses: Excuses<Case>, it: Case, text: string): void {
    if (!this.#excuse(invariant, excuses, it)) this.#fail(invariant, text);
  }

  #excuse<Case>(heading: string, excuses: Excuses<Case>, it: Case): boolean {
    return !this.isHealed && this.#options.tally.excuse(heading, excuses, it);
  }

  #fail(invariant: Invariant, text: string): void {
    this.#options.onViolation({ invariant, text });
  }
}
