/**
 * What must hold of a canary's share. Each seed draws a history of rules, rollouts, deploys and crashes, and counts after every step
 * which versions the calls reach. What is expected follows from the operator's steps, and never from the rules that they led to.
 */
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { ServicePool } from '@muster/calls';
import type { RouteRule } from '@muster/contract';
import {
  compileRoutes,
  computeShares,
  describeRoutes,
  findCatchAll,
  type KnownInstance,
  parseRules,
  setVersionShare,
} from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import { planShare, planStart, planUnpin } from '../../../../packages/registry/src/rollouts/plan.ts';
import type { RulesDocument } from '../../../../packages/registry/src/routing/rules-document.ts';
import {
  CANARY_FAILURE_EXCUSES,
  type Excuses,
  SHORTFALL_EXCUSES,
  SURPLUS_EXCUSES,
  type Versions,
} from './excuses.ts';
import { SERVICE } from './fleet.ts';
import type { Violation } from './invariants.ts';
import { LIMITS } from './limits.ts';
import { SimNetwork } from './network.ts';
import type { Result } from './run.ts';
import { FAILED, type Tally } from './tally.ts';

const VERSIONS = ['1.0.0', '2.0.0', '3.0.0', '4.0.0'];
const ZONES = ['a', 'b'];
const SHARES = [5, 20, 50, 70];
const STEPS = 10;
/** A caller needs a few calls to find out which instances are dead. */
const CALLS = { uncounted: 30, counted: 300 } as const;
const CALL_EVERY_MS = 5;
/** A call has succeeded within this time. */
const ANSWER_MS = 1_000;
/** The rules round their weights by less than this, in per cent. */
const ROUNDING = 0.01;

/** The first rules, as people write them. */
const WRITTEN: readonly RouteRule[][] = [
  [],
  [{ pathPrefix: '/reports', to: [{}] }],
  [{ to: [{ zone: 'a' }, { zone: 'b', weight: 3 }] }],
  [{ to: [{ version: '1.0.0', weight: 8 }, { version: '2.0.0' }, {}] }],
];

/** The share that the operator was last promised, in per cent. */
type Promised = { readonly version: string; readonly share: number };

class History {
  readonly timeline: string[] = [];
  /** The first violation. */
  violation: Violation | undefined;
  readonly #tally: Tally;
  readonly #clock = new ManualClock();
  readonly #prng: Prng;
  readonly #network: SimNetwork;
  readonly #source = createFixedSource(SERVICE, []);
  readonly #pool: ServicePool;
  #started = 0;
  #rules: RulesDocument;
  /** Nothing is promised once the rule of a promotion has been removed. */
  #promised: Promised | undefined;
  /** The versions that the operator has rolled back, and has given no share since. */
  readonly #rolledBack = new Set<string | undefined>();
  /** Once this is set, nothing is excused. */
  #isHealed = false;
  /** The version of each instance that has received a call since the count began. */
  #reached: (string | undefined)[] = [];

  constructor(seed: number, tally: Tally) {
    this.#tally = tally;
    const clock = this.#clock;
    const prng = new Prng(`canary ${seed}`);
    this.#prng = prng;
    this.#rules = { routes: prng.pick(WRITTEN) };
    this.#network = new SimNetwork(clock, prng, (_server, _path, origin) => {
      this.#reached.push(this.#source.all.find(({ url }) => url === origin)?.version);
    });
    this.#pool = new ServicePool(SERVICE, this.#source, { clock, prng, openPool: this.#network.openPool });
  }

  run(): void {
    for (const version of VERSIONS.slice(0, 3)) this.#deploy(version);

    for (let step = 0; step < STEPS; step++) {
      if (step % 2 === 0) this.#changeRules();
      else if (this.#rules.isPinned && this.#prng.chance(0.5)) this.#finishDeploy();
      else this.#changeFleet();

      this.#check();
      if (this.violation) return;
    }

    this.#heal();
    this.#check();
  }

  /** Lets the dead and the draining instances go, and gives every version instances that work. */
  #heal(): void {
    this.timeline.push('all faults end');
    for (const instance of this.#source.all.filter((one) => !this.#works(one)))
      this.#source.apply({ removed: [{ instance, reason: 'expired' }] });
    for (const version of VERSIONS) if (!this.#isDeployed(version)) this.#deploy(version);

    this.#clock.advance(LIMITS.healedMs);
    this.#isHealed = true;
  }

  #isDeployed(version: string | undefined): boolean {
    return this.#source.all.some((instance) => instance.version === version);
  }

  #changeFleet(): void {
    const version = this.#prng.pick(VERSIONS);
    const own = this.#source.all.filter((instance) => instance.version === version);
    const change = own.length === 0 ? 'deploy' : this.#prng.pick(['remove', 'drain', 'crash'] as const);
    if (change === 'deploy') return this.#deploy(version);

    this.timeline.push(`${change} ${version}`);
    for (const instance of own) {
      if (change === 'crash') this.#network.ports.delete(instance.url as string);
      if (change === 'drain')
        this.#source.apply({ changed: [{ after: { ...instance, status: 'draining' } }] });
      if (change === 'remove') this.#source.apply({ removed: [{ instance, reason: 'deregistered' }] });
    }
  }

  /** Leaves only the promoted version, upon which the registry removes the rule of the promotion. */
  #finishDeploy(): void {
    const { version } = this.#promised as Promised;
    if (!this.#isDeployed(version)) this.#deploy(version);
    for (const instance of this.#source.all.filter((other) => other.version !== version))
      this.#source.apply({ removed: [{ instance, reason: 'deregistered' }] });

    this.#promised = undefined;
    this.#rules = planUnpin(this.#rules);
    this.#publishRules(`only ${version} is left`);
  }

  #deploy(version: string): void {
    const given = Array.from({ length: this.#prng.int(1, 3) }, () => {
      const id = `i${++this.#started}`;
      return { id, url: `http://${id}:8080`, version, zone: this.#prng.pick(ZONES) };
    });
    for (const { id, url } of given) {
      const server = { service: SERVICE, id, latencyMs: 1, waitMs: 0, requests: 0 };
      this.#network.ports.set(url, {
        ...server,
        behaviour: 'healthy',
        resets: new Set(),
        confirms: true,
        questions: new Set(),
        unanswered: [],
      });
    }

    this.#source.apply({ added: createFixedSource(SERVICE, given).all });
    this.timeline.push(`deploy ${version} in the zones ${given.map(({ zone }) => zone).join(', ')}`);
  }

  #changeRules(): void {
    const { routes, rollout } = this.#rules;
    const version = rollout?.state === 'running' ? rollout.version : this.#prng.pick(VERSIONS);
    let share = this.#prng.pick(SHARES);

    if (rollout?.state === 'running') {
      const state = this.#prng.pick(['running', 'rolled-back', 'promoted'] as const);
      share = { running: share, 'rolled-back': 0, promoted: 100 }[state];
      this.#rules = planShare(routes, { ...rollout, state, share });
    } else if (this.#prng.chance(0.5)) {
      this.#rules = planStart(
        routes,
        { version, steps: [share] },
        this.#source.all,
        new Date(0).toISOString(),
      );
    } else {
      this.#rules = setVersionShare(routes, version, share, this.#source.all);
    }

    this.#promised = { version, share };
    if (share === 0) this.#rolledBack.add(version);
    else this.#rolledBack.delete(version);

    this.#publishRules(`${version} is to get ${share} %`);
  }

  #publishRules(cause: string): void {
    this.#pool.setRouting({
      ...parseRules({ routes: this.#rules.routes, canary: this.#rules.canary }),
      lanes: [],
    });
    this.timeline.push(`${cause}: ${describeRoutes(this.#rules.routes)}`);
  }

  #check(): void {
    const promised = this.#promised;
    this.#call(CALLS.uncounted);
    this.#reached = [];
    this.#call(CALLS.counted);

    if (promised) this.#checkShare(promised.version, promised.share);
    for (const old of this.#rolledBack) if (old !== promised?.version) this.#checkShare(old, 0);
  }

  #checkShare(version: string | undefined, share: number): void {
    const isWorking = this.#source.all.some(
      (instance) => instance.version === version && this.#works(instance),
    );
    const least = isWorking ? share : 0;
    const judge = (got: number, margin: number, what: string) => {
      const text = `${version} got ${got.toFixed(1)} % ${what} instead of ${share} %`;
      if (got > share + margin && !this.#excuse('canary', SURPLUS_EXCUSES)) this.#fail('canary', text);
      if (got < least - margin && !this.#excuse('canary', SHORTFALL_EXCUSES)) this.#fail('canary', text);
    };

    const deviation = Math.sqrt((share * (100 - share)) / CALLS.counted);
    judge(this.#measureShare(version), LIMITS.canaryDeviations * deviation, 'of the calls');
    judge(this.#computeShare(version), ROUNDING, 'from adapters');
  }

  #excuse(heading: string, excuses: Excuses<Versions>): boolean {
    const up = this.#source.all.filter(({ status }) => status === 'up');
    const working = up.filter((instance) => this.#works(instance));
    const usual = working.filter(
      ({ version }) => version !== this.#promised?.version && !this.#rolledBack.has(version),
    );
    const versions = { working: working.length, usual: usual.length, dead: up.length - working.length };
    return !this.#isHealed && this.#tally.excuse(heading, excuses, versions);
  }

  #fail(invariant: Violation['invariant'], text: string): void {
    this.violation ??= { invariant, text };
  }

  #works({ status, url = '' }: KnownInstance): boolean {
    return status === 'up' && this.#network.ports.has(url);
  }

  #measureShare(version: string | undefined): number {
    return (100 * this.#reached.filter((reached) => reached === version).length) / CALLS.counted;
  }

  #computeShare(version: string | undefined): number {
    const shares = computeShares(findCatchAll(compileRoutes(this.#rules)), this.#source.all) ?? [];
    return (
      100 *
      [...shares].reduce((sum, [instance, share]) => sum + (instance.version === version ? share : 0), 0)
    );
  }

  #call(count: number): void {
    let succeeded = 0;
    const handler = { onResponseEnd: () => succeeded++ };
    for (let i = 0; i < count; i++) {
      const options = {
        origin: `http://${SERVICE}.muster`,
        method: 'GET',
        path: this.#prng.pick(['/', '/reports']),
      };
      this.#pool.dispatch(options, handler);
      this.#clock.advance(CALL_EVERY_MS);
    }
    this.#clock.advance(ANSWER_MS);

    this.#tally.calls += count;
    if (this.#isHealed) this.#tally.healedCalls += count;
    for (let i = succeeded; i < count; i++) this.#onFailure();
  }

  #onFailure(): void {
    this.#tally.failures++;
    if (!this.#excuse(FAILED, CANARY_FAILURE_EXCUSES))
      this.#fail(this.#isHealed ? 'unhealed' : 'unsent', 'a call failed beside an instance that works');
  }
}

export function runCanarySeed(seed: number, tally: Tally): Result {
  const history = new History(seed, tally);
  history.run();
  return history;
}
