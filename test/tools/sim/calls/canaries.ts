/**
 * What must hold of a canary's share. Each seed draws a history of rules, rollouts, deploys and crashes, and counts after every step
 * which versions the calls reach.
 */
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { ServicePool } from '@muster/calls';
import type { RouteRule, RouteTarget } from '@muster/contract';
import {
  compileRoutes,
  computeShares,
  describeRoutes,
  findCatchAll,
  type Instance,
  parseRules,
  setVersionShare,
} from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import type { Dispatcher } from 'undici';
import { planShare, planStart } from '../../../../packages/registry/src/rollouts/plan.ts';
import type { RulesDocument } from '../../../../packages/registry/src/routing/rules-document.ts';
import { CANARY_EXCUSES } from './excuses.ts';
import { SERVICE } from './fleet.ts';
import { SimNetwork } from './network.ts';
import type { Tally } from './tally.ts';

const VERSIONS = ['1.0.0', '2.0.0', '3.0.0', '4.0.0'];
const ZONES = ['a', 'b'];
const SHARES = [5, 20, 50, 70];
const STEPS = 10;
/** A caller needs a few calls to find out which instances are dead. */
const CALLS = { uncounted: 30, counted: 300 } as const;
const CALL_EVERY_MS = 5;
/** A count may be this many standard deviations from its mean by chance. */
const DEVIATIONS = 5.5;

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
  readonly #tally: Tally;
  readonly #clock = new ManualClock();
  readonly #prng: Prng;
  readonly #network: SimNetwork;
  readonly #source = createFixedSource(SERVICE, []);
  readonly #pool: ServicePool;
  #started = 0;
  #rules: RulesDocument;
  #promised: Promised | undefined;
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

  /** Returns what is wrong, if anything. */
  run(): string | undefined {
    for (const version of VERSIONS.slice(0, 3)) this.#deploy(version);

    for (let step = 0; step < STEPS; step++) {
      if (step % 2 === 0) this.#changeRules();
      else this.#changeFleet();

      const problem = this.#promised && this.#check(this.#promised);
      if (problem) return problem;
    }
    return undefined;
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
    this.#pool.setRouting({
      ...parseRules({ routes: this.#rules.routes, canary: this.#rules.canary }),
      lanes: [],
    });
    this.timeline.push(`${version} is to get ${share} %: ${describeRoutes(this.#rules.routes)}`);
  }

  #check({ version, share }: Promised): string | undefined {
    const working = this.#source.all.filter((instance) => this.#works(instance));
    const targets = this.#rules.routes.at(-1)?.to ?? [];
    const others = working.filter((instance) => instance.version !== version);
    if (!others.some((instance) => canServe(instance, targets))) return undefined;

    const least = working.length > others.length ? share : 0;
    const dead = this.#source.all.filter((instance) => instance.status === 'up' && !this.#works(instance));
    const isWrong = (got: number, margin: number) =>
      got > share + margin ||
      (got < least - margin && !this.#tally.excuse('canary', CANARY_EXCUSES, { dead: dead.length }));
    const slack =
      (100 * DEVIATIONS * Math.sqrt((share / 100) * (1 - share / 100))) / Math.sqrt(CALLS.counted);

    const called = this.#measureShare(version);
    if (isWrong(called, slack)) return `${version} got ${called.toFixed(1)} % of the calls`;

    const computed = this.#computeShare(version);
    if (isWrong(computed, 0.01)) return `adapters give ${version} ${computed.toFixed(1)} %`;
    return undefined;
  }

  #works({ status, url = '' }: Instance): boolean {
    return status === 'up' && this.#network.ports.has(url);
  }

  #measureShare(version: string): number {
    this.#call(CALLS.uncounted);
    this.#reached = [];
    this.#call(CALLS.counted);
    return (100 * this.#reached.filter((reached) => reached === version).length) / CALLS.counted;
  }

  #computeShare(version: string): number {
    const shares = computeShares(findCatchAll(compileRoutes(this.#rules)), this.#source.all) ?? [];
    return (
      100 *
      [...shares].reduce((sum, [instance, share]) => sum + (instance.version === version ? share : 0), 0)
    );
  }

  #call(count: number): void {
    const handler = { onConnect() {}, onHeaders: () => true, onComplete() {}, onError() {} };
    for (let i = 0; i < count; i++) {
      const options = {
        origin: `http://${SERVICE}.muster`,
        method: 'GET',
        path: this.#prng.pick(['/', '/reports']),
      };
      this.#pool.dispatch(options, handler as unknown as Dispatcher.DispatchHandler);
      this.#clock.advance(CALL_EVERY_MS);
    }
    this.#clock.advance(1000);
  }
}

/** Any version can serve, unless it was rolled back. */
function canServe({ version }: Instance, targets: readonly RouteTarget[]): boolean {
  return !targets.some((target) => target.version === version && target.weight === 0);
}

export function runCanarySeed(seed: number, tally: Tally) {
  const history = new History(seed, tally);
  const text = history.run();
  const violation = text === undefined ? undefined : { invariant: 'canary' as const, text };
  return { violation, timeline: history.timeline };
}
