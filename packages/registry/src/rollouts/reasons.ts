/** Puts a rollout's verdict into words. */
import type { TrafficCounts } from '@muster/contract';
import { type Comparison, describeComparison } from '@muster/verdicts';
import { CALLS, type CanaryAssessment } from './assessment.ts';

const NO_REPORTS =
  'no caller has reported any (with users on, only a service that lists this one under calls in the access file counts)';
/** A reason names at most this many operations to accept. */
const ADVISED_MAX = 8;

/** The wording for each rule of `verdict.ts`. */
export const REASONS = {
  repairs: (step) => `${step.version} is better, because ${describeBaseline(step)}`,
  baselineIsBroken: (step) =>
    `${describeBaseline(step)}, and ${step.version} ${step.baselineFault?.isCanaryBetter ? 'may be the repair' : 'does no better'}`,
  failsMoreOften: ({ version, failing }) => `${version} fails more often: ${describe(failing)}`,
  answersDifferently: ({ version, changed }) => `${version} answers differently: ${describe(changed)}`,
  warmingUp: ({ version }) => `instances of ${version} are warming up`,
  noInstance: ({ version }) => `no instance of ${version} is serving`,
  rebalancing: ({ version }) =>
    `waiting, because callers are spreading their calls over the added instances of ${version}`,
  capacityHasGrown: ({ version }) =>
    `the step begins again, because instances of ${version} have become ready`,
  overloaded: (step) => `${askForInstances(step, step.load, step.share)}: ${describe(step.slow)}`,
  slower: ({ version, slow }) => `${version} is slower: ${describe(slow)}`,
  tooFewCalls: ({ hasReports }) => {
    const lack = `there are too few calls to compare (${CALLS.step} on each side are needed)`;
    return hasReports ? lack : `${lack}, and ${NO_REPORTS}`;
  },
  tooEarly: ({ overtimeSeconds }) => `comparing for ${Math.ceil(-overtimeSeconds)} s more`,
  restarting: ({ version, every }) => `no instance of ${version} has run for ${every} s without a restart`,
  tooFewInstances: (step) => askForInstances(step, step.nextLoad, step.nextShare),
  untriedOperation: ({ version, untried }) => `${untried} has not succeeded on ${version} yet`,
  inconclusive: (step) => `comparing for longer, because ${describeInconclusive(step)}`,
  noWorse: ({ version }) => `${version} is no worse`,
} satisfies Record<string, (step: CanaryAssessment) => string>;

export function describeHold({ isLate, deadline }: CanaryAssessment, cause: string): string {
  return isLate ? `the deadline of ${deadline} s has passed, and ${cause}` : `waiting, because ${cause}`;
}

export function appendFigures(
  reason: string,
  { version, share }: CanaryAssessment,
  { canary, baseline }: Record<'canary' | 'baseline', TrafficCounts>,
): string {
  return `${reason}: at ${share} %, ${version} had ${describeCounts(canary)}, and the others ${describeCounts(baseline)}`;
}

/** Returns a further sentence, or nothing. Callers name the operations, so each is quoted for a shell. */
export function adviseAccepting({ toAccept }: CanaryAssessment): string {
  if (toAccept.length === 0) return '';
  const quote = (operation: string) => `'${operation.replaceAll("'", "'\\''")}'`;
  const flags = toAccept.slice(-ADVISED_MAX).map((operation) => `--accept ${quote(operation)}`);
  return `. If the change is meant, start the rollout again with ${flags.join(' ')}`;
}

function describeBaseline({ baselineFault, every }: CanaryAssessment): string {
  if (baselineFault?.kind === 'absent') return 'no instance of another version is serving';
  if (baselineFault?.kind === 'failing') return 'calls to the other versions fail';
  return `no instance of another version has run for ${every} s without a restart`;
}

function askForInstances({ version, capacity }: CanaryAssessment, load: number, share: number): string {
  // A rounding error must not ask for a further instance.
  const needed = Math.ceil(capacity.warm * load - 1e-9);
  return `${version} needs ${needed} instances for ${share} % of the calls, and has ${capacity.warm}`;
}

const describe = (comparison: Comparison | undefined): string =>
  comparison ? describeComparison(comparison) : '';

function describeInconclusive({ inconclusive, isSuspicious }: CanaryAssessment): string {
  if (isSuspicious) return describe(inconclusive);
  return `${inconclusive?.operation ?? 'the service'} needs more calls`;
}

function describeCounts({ calls, errors, p50Ms, p99Ms }: TrafficCounts): string {
  if (calls === 0) return 'no calls';
  const latency = p50Ms === null ? '' : `, p50 ${p50Ms} ms, p99 ${p99Ms} ms`;
  return `${errors} errors in ${calls} calls (${Number(((100 * errors) / calls).toFixed(1))} %${latency})`;
}
