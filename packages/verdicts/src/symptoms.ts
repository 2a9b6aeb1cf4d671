/** The ways in which a call can be bad. Each is compared by itself, so that the control's faults of one kind excuse none of another. */
import type { Outcome } from '@muster/contract';
import {
  type CallCounters,
  classifyName,
  type Side,
  type Sides,
  sum,
  toBin,
  toMs,
  toStatusName,
} from './counters.ts';
import { type Count, computeRate } from './statistics.ts';

/** To be worse, the candidate must have this many times the bad calls. To be slow, a call must take this many times as long. */
export const TOLERANCE = 1.5;
/** A slow call must also take this much longer, because nobody notices less. */
const SLOW_MS = 5;

export type Symptom = {
  /** What differs. All but `errors` may be meant. */
  readonly aspect: 'errors' | 'client errors' | 'answer' | 'speed';
  /** It is present if a queue or a pause can cause the symptom. A `stall` is a call that has got no whole answer in time. */
  readonly delay?: 'slow' | 'stall';
  /** For the aspect `answer`, the one that is counted, such as `got 302` or `got HTML`. */
  readonly answer?: string;
  /** Counts the calls of one side. */
  count(counters: CallCounters, side: Side): Count;
  /** Completes the sentence "The call …". */
  describe(counters: CallCounters): string;
};

const FAILURES: Record<Exclude<Outcome, 'success'>, Pick<Symptom, 'aspect' | 'delay'>> = {
  serverError: { aspect: 'errors' },
  connectionError: { aspect: 'errors' },
  timeout: { aspect: 'errors', delay: 'stall' },
  clientError: { aspect: 'client errors' },
  unfinished: { aspect: 'speed', delay: 'stall' },
};

const FAILURE_SYMPTOMS = (Object.keys(FAILURES) as (keyof typeof FAILURES)[]).map(createFailure);

/** The request's conditions and ranges choose among these statuses, and a new build changes every `ETag`. */
const LIKE_200 = ['200', '206', '304', 'OK'].map(toStatusName);
const GOT_200 = toStatusName('200');
/** A catch-all route or a login page sends such bodies in place of data. */
const BODIES = { html: 'got HTML', empty: 'got an empty body' } as const;

/** Lists the classes of failure that the candidate has had, and its slowness. */
export function listFaults(sides: Sides<CallCounters>): Symptom[] {
  const failures = FAILURE_SYMPTOMS.filter(({ count }) => count(sides.candidate, 'candidate').bad > 0);
  return [...failures, findSlowness(sides)];
}

function createFailure(outcome: keyof typeof FAILURES): Symptom {
  const findCommonest = ({ statuses }: CallCounters): string => {
    const own = Object.entries(statuses).filter(([name]) => classifyName(name) === outcome);
    return own.sort(([, a], [, b]) => b - a)[0]?.[0] ?? 'failed';
  };
  return {
    ...FAILURES[outcome],
    count: ({ outcomes, calls }) => ({ bad: outcomes[outcome], all: calls }),
    describe: findCommonest,
  };
}

/** Looks for the latency at which the two sides are furthest apart, as the test of Kolmogorov and Smirnov does. */
export function findSlowness({ candidate, control }: Sides<CallCounters>): Symptom {
  let furthest = { bin: 0, distance: Number.NEGATIVE_INFINITY };
  for (let bin = control.latency.length; bin >= 0; bin--) {
    const allowed = TOLERANCE * computeRate(countFrom(control, bin));
    const distance = computeRate(countFrom(candidate, toBin(toSlowMs(bin)))) - allowed;
    if (distance > furthest.distance) furthest = { bin, distance };
    if (allowed >= 1) break;
  }

  const slowMs = toSlowMs(furthest.bin);
  const bins = { candidate: toBin(slowMs), control: furthest.bin };
  return {
    aspect: 'speed',
    delay: 'slow',
    count: (counters, side) => countFrom(counters, bins[side]),
    describe: () => `took over ${Math.round(slowMs)} ms`,
  };
}

const toSlowMs = (bin: number): number => TOLERANCE * toMs(bin) + SLOW_MS;
const countFrom = ({ latency, calls }: CallCounters, bin: number): Count => ({
  bad: latency[bin] ?? 0,
  all: calls,
});

/** Lists the ways in which the candidate has answered without failing. */
export function listAnswers({ statuses, bodies }: CallCounters): Symptom[] {
  const successes = Object.keys(statuses).filter((name) => classifyName(name) === 'success');
  const distinct = new Set(successes.map((name) => (LIKE_200.includes(name) ? GOT_200 : name)));
  const kinds = (['html', 'empty'] as const).filter((kind) => bodies[kind] > 0);
  return [...[...distinct].map(createStatusAnswer), ...kinds.map(createBodyAnswer)];
}

function createStatusAnswer(name: string): Symptom {
  const alike = name === GOT_200 ? LIKE_200 : [name];
  return createAnswer(name, ({ statuses, outcomes }) => ({
    bad: sum(alike, (own) => statuses[own] ?? 0),
    all: outcomes.success,
  }));
}

function createBodyAnswer(kind: keyof typeof BODIES): Symptom {
  return createAnswer(BODIES[kind], ({ bodies }) => ({
    bad: Math.min(bodies[kind], bodies.seen),
    all: bodies.seen,
  }));
}

function createAnswer(answer: string, count: Symptom['count']): Symptom {
  return { aspect: 'answer', answer, count, describe: () => answer };
}
