/** Decides the next step of a rollout from the findings of all servers. */
import { groupBy } from '@muster/base';
import {
  computeSlowStart,
  type Instance,
  isServing,
  type Rollout,
  type TrafficCounts,
} from '@muster/contract';
import { Counters } from '../traffic/counters.ts';
import type { Findings, Sample } from './analysis.ts';
import { compare, countCalls, sum } from './comparison.ts';
import { boundExcess } from './sequential-test.ts';

/** The default, as for `progressDeadlineSeconds` in Kubernetes. */
export const DEADLINE_SECONDS = 600;
/** The chance that a version is rolled back although it is no worse. All comparisons and steps share it (Bonferroni's correction). */
const ALPHA = 0.01;
/** `suspicious` evidence prolongs a step by `every`, or by at least `seconds`. At the deadline, `strong` evidence is enough for a rollback. */
const EVIDENCE = { suspicious: 3, seconds: 10, strong: 100 };
/**
 * A step needs `step` calls on each side. Before a promotion, an operation that the old version has served `regular` times must have
 * succeeded on the new one, and so must one that has failed there twice. One with `frequent` calls must be shown to lose less than `MARGIN` of them.
 */
const CALLS = { step: 30, regular: 10, frequent: 200 };
const MARGIN = 0.1;
/** The new version's instances may be slow because of their load if each has this many times the calls of an old one. */
const OVERLOAD = 1.2;
const NO_REPORTS =
  'no caller has reported any (with users on, only a service that lists this one under calls in the access file counts)';

export type Verdict = Required<Pick<Rollout, 'reason' | 'canary' | 'baseline' | 'capacity'>> & {
  readonly action: 'wait' | 'repeat' | 'advance' | 'roll back';
};
type Capacity = ReturnType<typeof measureCapacity>;

export const findNextShare = ({ steps, share }: Rollout): number => steps.find((step) => step > share) ?? 100;

/** Counts the new version's instances that are `warm` and `warming`. The warm ones have `percent` of the weight, beside the other versions. */
export function measureCapacity(version: string, instances: readonly Instance[], wallMs: number) {
  const serving = instances.filter(isServing);
  const fresh = serving.filter((instance) => instance.version === version);
  const old = serving.filter((instance) => instance.version !== version);
  const warm = fresh.filter((instance) => computeSlowStart(instance, wallMs).part === 1);
  const firstMs = warm.reduce((ms, it) => Math.min(ms, Date.parse(it.registeredAt ?? '') || 0), wallMs);
  const weigh = (some: readonly Instance[]) => sum(some, ({ weight }) => weight);
  return {
    warm: warm.length,
    warming: fresh.length - warm.length,
    uptimeSeconds: (wallMs - firstMs) / 1000,
    percent: (100 * weigh(warm)) / (weigh([...warm, ...old]) || 1),
  };
}

export function decide(rollout: Rollout, findings: readonly Findings[], capacity: Capacity): Verdict {
  const [canary, baseline] = (['canary', 'baseline'] as const).map((side) =>
    findings.reduce((total, finding) => total.add(finding[side]), new Counters()).summarize(),
  ) as [TrafficCounts, TrafficCounts];
  const [action, finding] = chooseAction(rollout, findings, capacity);
  const figures = `${rollout.version} had ${describeCounts(canary)}, and the others ${describeCounts(baseline)}`;
  return {
    action,
    reason: `${finding}: at ${rollout.share} %, ${figures}`,
    canary,
    baseline,
    capacity: capacity.percent,
  };
}

function chooseAction(
  rollout: Rollout,
  findings: readonly Findings[],
  capacity: Capacity,
): [Verdict['action'], string] {
  const { version, share, every, steps, deadline = DEADLINE_SECONDS, capacity: before = 100 } = rollout;
  // Servers that have all restarted have lost their figures, so the step's time begins again too.
  const overtime = Math.max(0, ...findings.map(({ elapsedMs }) => elapsedMs / 1000)) - every;
  const isLate = overtime >= deadline;
  const hold = (cause: string): [Verdict['action'], string] =>
    isLate
      ? ['roll back', `the deadline of ${deadline} s has passed, and ${cause}`]
      : ['wait', `waiting, because ${cause}`];
  const samples = findings.flatMap((finding) => finding.samples);
  const comparisons = compareAll(samples, rollout.changedAt);
  const worse = comparisons.filter(({ evidence, isClear, table }) =>
    isLate && boundExcess(table) >= MARGIN
      ? evidence >= EVIDENCE.strong
      : isClear && evidence >= (comparisons.length * steps.length) / ALPHA,
  );
  const [failing, slow] = [worse.find(({ isAboutSpeed }) => !isAboutSpeed), worse[0]];
  if (failing) return ['roll back', `${version} fails more often: ${failing.describe()}`];
  if (capacity.warming > 0 && (slow || capacity.warm === 0))
    return hold(`instances of ${version} are warming up`);
  if (capacity.warm === 0) return hold(`no instance of ${version} is serving`);
  if (capacity.percent > before && (slow || before === 0))
    return ['repeat', `the step begins again, because instances of ${version} have become ready`];
  const ask = (times: number, calls: number) =>
    `${version} needs ${Math.ceil(capacity.warm * times - 1e-9)} instances for ${calls} % of the calls, and has ${capacity.warm}`;
  const oldPerNew = 100 / capacity.percent - 1;
  const load = (oldPerNew * share) / (100 - share);
  if (slow)
    return load > OVERLOAD
      ? hold(`${ask(load, share)}: ${slow.describe()}`)
      : ['roll back', `${version} is slower: ${slow.describe()}`];
  const lack = findLack(rollout, findings, samples);
  if (lack) return hold(capacity.percent === 100 ? 'no instance of another version is serving' : lack);
  if (overtime < 0) return ['wait', `comparing for ${Math.ceil(-overtime)} s more`];
  if (capacity.uptimeSeconds < every)
    return hold(`no instance of ${version} has run for ${every} s without a restart`);
  const next = findNextShare(rollout);
  // No new instance is to get more calls than an old one would have without the rollout.
  if (oldPerNew * next > 100 + 1e-6) return hold(ask((oldPerNew * next) / 100, next));
  const untried = next === 100 && findUntried(samples);
  if (untried) return hold(`${untried} has not succeeded on ${version} yet`);
  const isOpen = ({ evidence, isFrequent, table }: (typeof comparisons)[number]) =>
    (evidence >= EVIDENCE.suspicious && overtime < Math.max(every, EVIDENCE.seconds)) ||
    (next === 100 && (isFrequent || evidence >= EVIDENCE.suspicious) && boundExcess(table) >= MARGIN);
  const open = !isLate && comparisons.find(isOpen);
  if (!open) return ['advance', `${version} is no worse`];
  return [
    'wait',
    `comparing for longer, because ${open.evidence >= EVIDENCE.suspicious ? open.describe() : `${open.name} needs more calls`}`,
  ];
}

/** Compares the calls of each caller to each operation. To find what is spread thinly, it also compares each operation, and all calls. */
function compareAll(samples: readonly Sample[], changedAt: string) {
  const byOperation = [...groupBy(samples, ({ operation }) => operation).values()];
  const byCaller = byOperation.map((group) => [
    ...groupBy(group, ({ user, caller }) => `${user}\n${caller}`).values(),
  ]);
  const groups = [
    ...byCaller.filter(({ length }) => length > 1).flat(),
    ...byOperation,
    ...(byOperation.length > 1 ? [samples] : []),
  ];
  const pooled = new Set([...byOperation, samples]);
  return groups.flatMap((group) => {
    const [fresh, old] = [countSide(group, 'canary'), countSide(group, 'baseline')];
    if (fresh === 0 || old === 0) return [];
    const about = {
      name: group === samples ? 'the service' : group[0]?.operation,
      isFrequent: pooled.has(group) && fresh + old >= CALLS.frequent,
    };
    return compare(group, changedAt).map((comparison) => ({ ...comparison, ...about }));
  });
}

const countSide = (samples: readonly Sample[], side: 'canary' | 'baseline', outcome?: 'success') =>
  sum(samples, (sample) => countCalls(sample[side], outcome));

function findLack({ changedAt }: Rollout, findings: readonly Findings[], samples: readonly Sample[]) {
  const ejections = Object.assign({}, ...findings.map((finding) => finding.ejections));
  if (ejections.canary && !ejections.baseline) return ejections.canary as string;
  const present = samples.filter((sample) => sample.changedAt === changedAt);
  if (Math.min(countSide(present, 'canary'), countSide(present, 'baseline')) >= CALLS.step) return undefined;
  return `there are too few calls to compare (${CALLS.step} on each side are needed)${present.length > 0 ? '' : `, and ${NO_REPORTS}`}`;
}

function findUntried(samples: readonly Sample[]): string | undefined {
  return [...groupBy(samples, ({ operation }) => operation)].find(([, group]) => {
    const needed = countSide(group, 'canary') > 1 ? 1 : CALLS.regular;
    return countSide(group, 'baseline', 'success') >= needed && countSide(group, 'canary', 'success') === 0;
  })?.[0];
}

function describeCounts({ calls, errors, p50Ms, p99Ms }: TrafficCounts): string {
  if (calls === 0) return 'no calls';
  const latency = p50Ms === null ? '' : `, p50 ${p50Ms} ms, p99 ${p99Ms} ms`;
  return `${errors} errors in ${calls} calls (${Number(((100 * errors) / calls).toFixed(1))} %${latency})`;
}
