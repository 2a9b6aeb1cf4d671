/** Draws the callers, instances and faults of one rollout. */
import { Prng } from '@muster/base';
import type { Audience } from './visitors.ts';

/** A status, no response, no body after the headers, a broken connection, or twenty times the latency. Only an outage also refuses connections. */
const FAULTS = [500, 503, 501, 429, 404, 400, 'hang', 'stall', 'reset', 'slow'] as const;
export type Fault = (typeof FAULTS)[number] | 'refuse' | 'slow body' | 204 | 302;

/** `background` strikes this part of the operation's calls on all versions. */
export type Operation = {
  readonly method: string;
  readonly name: string;
  readonly medianMs: number;
  readonly background: { readonly fault: Fault; readonly part: number };
};

export type Caller = {
  readonly perSecond: number;
  /** An operation that is listed twice is called twice as often. */
  readonly operations: readonly Operation[];
  readonly timeoutMs: number;
  /** Whether it leaves without saying that its time ran out, as a client of the proxy does. */
  readonly hangsUp: boolean;
};

export type World = {
  readonly callers: readonly Caller[];
  readonly instances: { readonly old: number; readonly fresh: number };
  /** If instances queue their requests, the old ones would be busy for this part of the time with all calls. */
  readonly utilization: number | undefined;
  readonly outage:
    | { readonly fault: Fault; readonly part: number; readonly fromMs: number; readonly forMs: number }
    | undefined;
  /** Without an `operation`, the defect strikes all. */
  readonly defect:
    | { readonly fault: Fault; readonly part: number; readonly operation?: Operation | undefined }
    | undefined;
  /** From `fromMs` on, the old version fails this part of all calls, has no instance, or has instances that keep crashing. */
  readonly oldDefect?: {
    readonly fault: Fault | 'absent' | 'crash loop';
    readonly part: number;
    readonly fromMs: number;
    /** Without an `operation`, the failures strike all. */
    readonly operation?: Operation;
  };
  /** Without an audience, each call stands alone. */
  readonly audience?: Audience;
  readonly every: number;
  readonly steps: number[];
};

export function drawWorld(seed: number, isBroken: boolean): World {
  const prng = new Prng(`world ${seed} ${isBroken}`);
  const operations = [...'abcdef'].slice(0, prng.int(1, 6)).map((name) => ({
    method: prng.pick(['GET', 'POST']),
    name,
    medianMs: prng.pick([3, 10, 30]),
    background: { fault: prng.pick(FAULTS), part: prng.pick([0, 0, 0.001, 0.01, 0.05]) },
  }));
  const callers = Array.from({ length: prng.int(1, 8) }, (_, i) => ({
    perSecond: prng.pick(i === 0 ? [10, 20, 60] : [0.2, 1, 3, 10]),
    operations: Array.from({ length: prng.int(1, 6) }, () => prng.pick(operations)),
    timeoutMs: prng.pick([1_000, 3_000, 60_000]),
    hangsUp: prng.chance(0.5),
  }));
  const every = prng.pick([10, 20]);
  const outage = {
    fault: prng.pick<Fault>([...FAULTS, 'refuse', 'refuse']),
    part: prng.pick([0.3, 0.7, 1, 1]),
    fromMs: prng.float() * 4_000 * every,
    forMs: prng.pick([300, 1_000, 5_000, 20_000]),
  };
  const defect = {
    fault: prng.pick(FAULTS),
    part: prng.pick([0.1, 0.1 + 0.9 * prng.float(), 1]),
    operation: prng.chance(0.75) ? prng.pick(prng.pick(callers).operations) : undefined,
  };
  return {
    callers,
    instances: { old: prng.int(1, prng.pick([2, 20])), fresh: prng.int(1, prng.pick([2, 20])) },
    utilization: prng.pick([undefined, undefined, 0.3, 0.7]),
    outage: prng.chance(0.4) ? outage : undefined,
    defect: isBroken ? defect : undefined,
    every,
    steps: prng.pick([
      [5, 25, 50],
      [5, 25, 50],
      [25, 50],
    ]),
  };
}

const FAILURES = FAULTS.filter((fault) => fault !== 'slow');

/** Draws a world whose old version is broken, or breaks during the first step. A third of the new versions have a lesser defect. */
export function drawRepair(seed: number): World {
  const prng = new Prng(`repair ${seed}`);
  const world = drawWorld(seed, false);
  const fault = prng.pick([...FAILURES, 'refuse', 'absent', 'absent', 'crash loop'] as const);
  const kind = prng.pick(['from the start', 'later', 'both broken']);
  const { old, fresh } = world.instances;
  return {
    ...world,
    // A version that collapses under all the calls is no repair.
    instances: { old, fresh: world.utilization ? old : fresh },
    oldDefect: { fault, part: 1, fromMs: kind === 'later' ? prng.float() * 1000 * world.every : 0 },
    defect: kind === 'both broken' ? { fault: prng.pick(FAULTS), part: prng.pick([0.1, 0.3]) } : undefined,
  };
}

/** Draws a world whose old version is broken, and whose new version is worse still. */
export function drawFailedRepair(seed: number): World {
  const prng = new Prng(`failed repair ${seed}`);
  return {
    ...drawWorld(seed, false),
    oldDefect: { fault: prng.pick(FAILURES), part: prng.pick([0.1, 0.3]), fromMs: 0 },
    defect: { fault: prng.pick(FAILURES), part: prng.pick([0.7, 1]) },
  };
}

/**
 * Draws a world whose old version fails a quarter of the calls, which are those of one operation, and whose new version spoils the other
 * operation. Either the old version only refuses its calls, as if the operation were new, or the new version redirects all of the others.
 */
export function drawTradedDefect(seed: number): World {
  const prng = new Prng(`traded defect ${seed}`);
  const world = drawWorld(seed, false);
  const [added, spoilt] = [...'ab'].map(
    (name): Operation => ({ method: 'GET', name, medianMs: 10, background: { fault: 500, part: 0 } }),
  ) as [Operation, Operation];
  const fault = prng.pick([404, 400, 500] as const);
  const redirects = fault === 500 || prng.chance(0.3);
  return {
    ...world,
    callers: world.callers.map((caller) => ({ ...caller, operations: [added, spoilt, spoilt, spoilt] })),
    outage: undefined,
    oldDefect: { fault, part: 1, fromMs: 0, operation: added },
    defect: { fault: redirects ? 302 : 500, part: redirects ? 1 : 0.15, operation: spoilt },
  };
}

/** Draws a world whose new version fails no call, but is slow after its headers or answers with another status. */
export function drawChange(seed: number): World {
  const world = drawWorld(seed, true);
  const fault = new Prng(`change ${seed}`).pick(['slow body', 'slow body', 204, 302] as const);
  const { operation, part = 1 } = world.defect ?? {};
  return { ...world, defect: { fault, operation, part: fault === 'slow body' ? part : 1 } };
}
