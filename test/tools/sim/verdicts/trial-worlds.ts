/** Draws the service, the noise and the change of one trial. The callers and their noise are those of the canaries' simulator. */
import { Prng } from '@muster/base';
import { drawWorld, type Fault, type Operation, type World } from './canary-worlds.ts';

/** The change begins after this much traffic. */
export const CHANGE_AT_MS = 20_000;

/** Strikes `part` of the calls, of one operation or of all. `times` makes them so much slower. */
export type Defect = {
  readonly fault?: Fault;
  readonly times?: number;
  readonly part: number;
  readonly operation?: Operation;
};

/** A defect that all instances have for some time. */
type Spell = Defect & { readonly fromMs: number; readonly forMs: number };

export type SimulatedInstance = {
  readonly version: string;
  /** Its latency, as a multiple of the operation's. */
  readonly times: number;
  /** What it suffers from with any configuration. */
  readonly defect?: Defect | undefined;
};

export type TrialWorld = Pick<World, 'callers' | 'utilization'> & {
  /** Their ids are `i0`, `i1` and so on. */
  readonly instances: readonly SimulatedInstance[];
  /** The instance that takes the change, if it is not the best for that. */
  readonly forced?: string;
  /** The percentage of the calls that a running canary gives to the version `new`. */
  readonly canaryShare?: number;
  readonly spells: readonly Spell[];
  /** Each instance stands still for up to a second at these intervals, on average. */
  readonly pauseEveryMs?: number | undefined;
  /** The callers double their calls in some seconds. */
  readonly hasBursts?: boolean;
  /** The callers go through a load balancer and report nothing, so the instances count their own answers. */
  readonly hasOutsiders?: boolean;
  /** The callers are told of no trial, as those that report once and leave. */
  readonly hasUntoldCallers?: boolean;
  /** What the old value and the new value do to an instance's calls. */
  readonly before?: Defect;
  readonly after?: Defect;
};

/** Background errors, common outages, bursts of calls, uneven instances and slow seconds. */
export function drawNoisyWorld(seed: number, counts = [2, 3, 3, 4, 8, 8, 12]): TrialWorld {
  const prng = new Prng(`trial ${seed}`);
  const { callers, utilization, outage } = drawWorld(seed, false);
  const drawInstance = (): SimulatedInstance => ({
    version: 'old',
    times: prng.pick([1, 1, 1, 1.3, 2, 3]),
    defect: prng.chance(0.1)
      ? { fault: prng.pick<Fault>([500, 'reset']), part: prng.pick([0.05, 0.2]) }
      : undefined,
  });
  const drawStart = () => CHANGE_AT_MS + prng.int(-5000, 10_000);
  const slowSecond = { times: 10, part: 1, fromMs: drawStart(), forMs: 1000 };
  return {
    callers,
    utilization,
    instances: Array.from({ length: prng.pick(counts) }, drawInstance),
    spells: [
      ...(outage ? [{ ...outage, fromMs: drawStart() }] : []),
      ...(prng.chance(0.5) ? [slowSecond] : []),
    ],
    pauseEveryMs: prng.pick([undefined, 20_000]),
    hasBursts: prng.chance(0.5),
  };
}

/** Background errors and bursts, on equal instances and without outages. */
export function drawCalmWorld(seed: number, counts?: number[]): TrialWorld {
  const world = drawNoisyWorld(seed, counts);
  return { ...world, spells: [], instances: world.instances.map(() => ({ version: 'old', times: 1 })) };
}

/** Eight instances, and 200 calls a second from some callers. */
export function createBusyWorld(callerCount: number): TrialWorld {
  const operation = { method: 'POST', name: 'a', medianMs: 3, background: { fault: 500, part: 0 } } as const;
  const caller = { perSecond: 200 / callerCount, operations: [operation], timeoutMs: 3000, hangsUp: false };
  return {
    callers: Array.from({ length: callerCount }, () => caller),
    utilization: undefined,
    instances: Array.from({ length: 8 }, () => ({ version: 'old', times: 1 })),
    spells: [],
  };
}

/** Adds an instance of the version `new`, which gets a quarter of the calls. */
export const addCanary = (world: TrialWorld, defect?: Defect): TrialWorld => ({
  ...world,
  instances: [...world.instances, { version: 'new', times: 1, defect }],
  canaryShare: 25,
});

/** The kinds of bad changes. The operation is one of the busiest caller's. */
export const BAD_CHANGES: Readonly<Record<string, (world: TrialWorld) => Defect>> = {
  'all calls fail': () => ({ fault: 500, part: 1 }),
  'a third of the calls fail': () => ({ fault: 500, part: 1 / 3 }),
  'one operation fails': ({ callers }) => ({
    fault: 500,
    part: 1,
    operation: callers[0]?.operations[0] as Operation,
  }),
  'all calls get 403': () => ({ fault: 403 as Fault, part: 1 }),
  'all calls are redirected': () => ({ fault: 302, part: 1 }),
  'connections are refused': () => ({ fault: 'refuse', part: 1 }),
  'one operation hangs': ({ callers }) => ({
    fault: 'hang',
    part: 1,
    operation: callers[0]?.operations[0] as Operation,
  }),
  'all calls hang': () => ({ fault: 'hang', part: 1 }),
  'calls take five times as long': () => ({ times: 5, part: 1 }),
};
