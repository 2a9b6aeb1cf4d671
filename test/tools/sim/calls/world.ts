/** A caller, a registry and a fleet on virtual time, with a checker between them. */
import { setImmediate } from 'node:timers/promises';
import type { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { Dispatcher } from 'undici';
import { type Request, TIMEOUT_MS } from './call.ts';
import { type Caller, createCaller } from './caller.ts';
import { Fleet, type FleetSetting, SERVICE, type SimInstance } from './fleet.ts';
import { Checker, type Violation } from './invariants.ts';
import { LIMITS } from './limits.ts';
import { type Forwarder, type Server, SimNetwork } from './network.ts';
import { SimRegistry } from './registry.ts';
import type { Tally } from './tally.ts';

const STEP_MS = 250;
const TIMELINE_MAX = 1_000;
/** Few calls are made while the caller gets over the faults, and many in each of the four parts of the healed phase. */
const HEALING = { settlingPerSecond: 1, perSecond: 20, partMs: 1_500 } as const;

export type Setting = FleetSetting & {
  /** The zones of the instances. The caller is in the first. */
  readonly zones: readonly (string | undefined)[];
  /** Whether calls have affinity keys. */
  readonly hasAffinity: boolean;
  /** The mean number of calls a second. */
  readonly perSecond: number;
};

/** A timer for the rounding error that is left of a wait must move the time on, as it does on a real clock. */
class RoundingClock extends ManualClock {
  override schedule(delayMs: number, run: () => void) {
    return super.schedule(delayMs > 0 ? Math.max(delayMs, 1e-6) : delayMs, run);
  }
}

export class World {
  readonly timeline: string[] = [];
  /** The first violation. */
  violation: Violation | undefined;
  readonly clock = new RoundingClock();
  readonly registry = new SimRegistry(this.clock);
  readonly fleet: Fleet;
  readonly #prng: Prng;
  readonly #setting: Setting;
  readonly #caller: Caller;
  readonly #checker: Checker;

  constructor(prng: Prng, setting: Setting, tally: Tally) {
    const { clock, registry } = this;
    const { zones, perSecond, hasAffinity } = setting;
    this.#prng = prng;
    this.#setting = setting;
    this.#note(JSON.stringify(setting));

    const network = new SimNetwork(clock, prng, (...request) => this.#onRequest(...request));
    network.onVanished = (path) => this.#checker.onVanished(this.#checker.find(path));
    network.onBreak = (path) => this.#checker.onBreak(this.#checker.find(path));
    const parts = { clock, prng, registry, network };
    const fleet = new Fleet(
      {
        ...parts,
        zones,
        note: (line) => this.#note(line),
        sendKiller: () => this.call('killer'),
        sendBad: (fault) => this.call(fault),
      },
      setting,
    );
    this.fleet = fleet;

    this.#caller = createCaller({ ...parts, zone: zones[0] });
    const onViolation = (violation: Violation) => this.#onViolation(violation);
    this.#checker = new Checker({ clock, fleet, registry, tally, perSecond, hasAffinity, onViolation });
  }

  /** Makes calls at random moments for at least `durationMs`, or until a violation. */
  async callFor(durationMs: number, perSecond = this.#setting.perSecond): Promise<void> {
    const untilMs = this.clock.nowMs() + durationMs;
    while (this.clock.nowMs() < untilMs && !this.violation) {
      await this.wait(this.#prng.exponential(1000 / perSecond));
      this.call();
    }
  }

  async wait(durationMs: number): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= STEP_MS) {
      // `NO_INSTANCE` is the only outcome that waits for a promise.
      await undefined;
      this.clock.advance(Math.min(leftMs, STEP_MS));
      // The registration of a slow starter runs on promises.
      if (this.fleet.hasStarters) await setImmediate();
    }
  }

  /** Mends what is still broken, and then demands that every call succeeds, also while all instances are replaced. No fault may be pending. */
  async heal(): Promise<void> {
    const { fleet } = this;
    if (this.violation) return;
    this.#note('all faults end');
    fleet.heal();
    await this.callFor(LIMITS.healedMs - 2 * TIMEOUT_MS, HEALING.settlingPerSecond);
    await this.wait(2 * TIMEOUT_MS);

    this.#note('nothing is excused from now on');
    this.#checker.isHealed = true;
    const old = fleet.running;
    await this.callFor(HEALING.partMs, HEALING.perSecond);
    fleet.start();
    await this.callFor(HEALING.partMs, HEALING.perSecond);
    for (const instance of old) fleet.drain(instance);
    await this.callFor(HEALING.partMs, HEALING.perSecond);
    for (const instance of old) fleet.end(instance, 'dies');
    await this.callFor(HEALING.partMs, HEALING.perSecond);

    await this.wait(2 * TIMEOUT_MS);
    this.#checker.checkFinished(this.#caller.countInFlight());
  }

  call(fault?: Request['fault']): void {
    const checker = this.#checker;
    const method = fault === 'killer' ? 'GET' : this.#prng.pick(['GET', 'POST'] as const);
    const call = checker.begin({ method, fault });

    let isJudged = false;
    const judge = (cause?: string) => {
      if (!isJudged && cause !== undefined) checker.onFailure(call, cause);
      isJudged = true;
    };

    let timeout: Error | undefined;
    let abort: ((reason: Error) => void) | undefined;
    const timer = this.clock.schedule(TIMEOUT_MS, () => {
      timeout = Object.assign(new Error('the call timed out'), { name: 'TimeoutError' });
      judge(timeout.message);
      abort?.(timeout);
    });

    const end = (error?: Error) => {
      this.clock.cancel(timer);
      judge(error?.message);
      checker.onEnd(call);
      if (fault && fault !== 'killer') checker.checkBlame(this.#caller.listEjected());
    };
    const handler: Dispatcher.DispatchHandler = {
      onRequestStart(controller) {
        if (timeout) controller.abort(timeout);
        else abort = (reason) => controller.abort(reason);
      },
      onResponseStart(_, status) {
        if (status !== 200) judge(`status ${status}`);
      },
      onResponseEnd: () => end(),
      onResponseError: (_, error) => end(error),
    };
    const affinity = this.#setting.hasAffinity ? `key ${this.#prng.int(1, 10)}` : undefined;
    const options = { origin: `http://${SERVICE}.muster`, method, path: call.path, affinity };
    this.#caller.dispatch(options, handler);
  }

  #onRequest(receiver: Server | Forwarder, path: string, url: string): void {
    const call = this.#checker.find(path);
    this.#checker.onRequest(call, receiver, url);
    if (call.crashed.at(-1) !== receiver) return;

    this.#note(`a request crashes ${(receiver as SimInstance).id}`);
    this.fleet.end(receiver as SimInstance, 'dies');
  }

  #onViolation(violation: Violation): void {
    if (this.violation) return;
    this.violation = violation;
    for (const { instance, why } of this.#caller.explain().instances) this.#note(`${instance.id}: ${why}`);
  }

  #note(line: string): void {
    const seconds = (this.clock.nowMs() / 1000).toFixed(3);
    if (this.timeline.length < TIMELINE_MAX) this.timeline.push(`${seconds} ${line}`);
  }
}
