/** Gives the verdict on one step of a trial in one service, and puts it into words. */
import type { Findings, SourceFindings } from '@muster/registry/evidence';
import {
  addSides,
  type CallVerdict,
  type Comparison,
  countFailures,
  describeComparison,
  evaluate,
  MOST,
  type Side,
  STANDARDS,
} from '@muster/verdicts';
import { findMedian } from './choice.ts';
import { measureReach } from './reach.ts';
import type { ServiceTrial, TrialVerdict } from './trial.ts';
import type { HealthFailure } from './vitals.ts';

/** Suspicious evidence prolongs a step by at most this time, and a service that has had no call for this long is idle. */
const PROLONGED_MS = 10_000;
/** Without calls, a step waits for the registry's health checks, but at most until it has lasted this long. */
const CHECKS_MAX_MS = 60_000;

const HEALTH_FAILURES = {
  critical: 'has become critical',
  down: 'has gone down',
  restarted: 'has registered anew',
  gone: 'has expired',
};
const ASPECTS = {
  errors: 'fail more often',
  'client errors': 'are refused more often',
  answer: 'are answered differently',
  speed: 'are slower',
};
const CONTROLS = { peers: 'to the other instances', past: 'before the change' };
const FAILS_OUTRIGHT = 'fail: an operation had mostly errors, and nothing shows that it did before';
const IF_MEANT = '. If that is meant, make the change again with --now';

type TrialFacts = {
  /** What the clients of all servers have reported. */
  readonly findings: Findings;
  /** Whether the other servers' part of the findings is old, as while one of them hangs. */
  readonly isStale?: boolean;
  /** The number of the service's other instances that serve. */
  readonly peers: number;
  /** An instance on trial that has fallen ill or has expired. */
  readonly healthFailure?: HealthFailure | undefined;
  /** The time that the registry's checks need to find that an instance on trial has failed. */
  readonly checkMs?: number;
};

/** `proof` is the source in whose calls to the instances the harm was found. */
type Finding = [verdict: TrialVerdict['verdict'], reason: string, proof?: SourceFindings | undefined];

export function decide(trial: ServiceTrial, facts: TrialFacts): TrialVerdict {
  const [verdict, reason, proof] = findVerdict(trial, facts);
  const { calls, errors } = proof ? countProof(proof) : chooseFullest(facts.findings).totals.candidate;
  const { isUncounted } = facts.findings;
  return { verdict, reason, calls, errors: Math.min(errors, calls), ...(isUncounted && { isUncounted }) };
}

/** Refusals and calls that hang are no errors in the traffic figures, but a rollback may rest on them. */
function countProof({ evidence }: SourceFindings): Pick<TrialVerdict, 'calls' | 'errors'> {
  const { candidate } = addSides(evidence.samples);
  return { calls: candidate.calls, errors: countFailures(candidate) };
}

/** Callers and instances may see the same calls, so the source that has seen more stands for both. */
function chooseFullest({ calls, overlapping }: Findings): SourceFindings {
  const count = ({ totals }: SourceFindings): number => totals.candidate.calls + totals.control.calls;
  return count(overlapping) > count(calls) ? overlapping : calls;
}

function findVerdict(trial: ServiceTrial, facts: TrialFacts): Finding {
  const { findings, healthFailure, checkMs = 0 } = facts;
  if (healthFailure) return ['harm', `${healthFailure.id} ${HEALTH_FAILURES[healthFailure.kind]}`];

  const who = nameInstances(trial.instances);
  const isLate = trial.overtimeMs >= PROLONGED_MS;
  const verdicts = evaluateSources(findings, isLate);
  for (const [source, { proven, control, failsOutright }] of verdicts) {
    const isOutgoing = source === findings.outgoing;
    const calls = `calls ${isOutgoing ? 'from' : 'to'} ${who}`;
    const proof = isOutgoing ? undefined : source;
    if (proven[0]) return ['harm', describeHarm(calls, proven[0], control), proof];
    if (failsOutright) return ['harm', `${calls} ${FAILS_OUTRIGHT}`, proof];
  }

  const { totals } = chooseFullest(findings);
  const { calls, errors } = totals.candidate;
  const figures = calls > 0 ? `${who} had ${errors} errors in ${calls} calls` : `no call to ${who} was seen`;
  if (trial.overtimeMs < 0) return ['wait', figures];
  if (facts.isStale) return ['wait', 'waiting for the other servers to tell what they have seen'];

  const suspicious = verdicts.map(([, verdict]) => verdict.suspicious).find(Boolean);
  if (suspicious && !isLate)
    return ['wait', `comparing for longer, because ${describeComparison(suspicious)}`];

  const others = `the other instances had ${totals.control.calls}`;
  const reach = measureReach(chooseFullest(findings), trial.instances.length / Math.max(1, facts.peers));
  // Callers and load balancers avoid an instance for some seconds after a common outage, or after its restart.
  if (reach === 'kept away') return [isLate ? 'untried' : 'wait', `${figures}, while ${others}`];
  if (reach === 'none yet' && findings.quietMs < PROLONGED_MS)
    return ['wait', `waiting for a call to ${who}, because ${others}`];
  if (calls > 0) return ['fine', `${figures}, which is no worse`];

  if (findings.elapsedMs < Math.min(checkMs, CHECKS_MAX_MS))
    return ['wait', `waiting for the health checks, because ${figures}`];
  return ['fine', `${figures}, so only health and crashes have counted`];
}

/** Evaluates the calls to the trial's instances, and the calls from them. */
function evaluateSources(findings: Findings, isLate: boolean): (readonly [SourceFindings, CallVerdict])[] {
  const { calls, overlapping, outgoing, called } = findings;
  // Peers that come and go during a deployment would lower a mean.
  const countUsualCalls = (side: Side): number => findMedian(called[side].map(([, count]) => count));
  const load = called.control.length > 0 ? countUsualCalls('candidate') / countUsualCalls('control') : 1;
  const evaluateIncoming = (source: SourceFindings): [SourceFindings, CallVerdict] => {
    const { evidence, past } = source;
    return [source, evaluate({ evidence, past, standard: STANDARDS.setting, load, isLate })];
  };

  // Only callers see refused connections and timeouts, so their reports count even if the instances have seen more.
  const incoming = chooseFullest(findings) === overlapping ? [calls, overlapping] : [calls];
  // Each instance picks and avoids its own targets, so small differences in its own calls mean nothing.
  const standard = { ...STANDARDS.setting, excess: MOST };
  return [...incoming.map(evaluateIncoming), [outgoing, evaluate({ ...outgoing, standard, isLate })]];
}

function describeHarm(calls: string, comparison: Comparison, control: CallVerdict['control']): string {
  const { aspect } = comparison.symptom;
  const advice = aspect === 'errors' ? '' : IF_MEANT;
  return `${calls} ${ASPECTS[aspect]}: ${describeComparison(comparison)} ${CONTROLS[control]}${advice}`;
}

function nameInstances([first = 'the trial', ...others]: readonly string[]): string {
  return others.length > 1 ? `${first} and ${others.length} more` : [first, ...others].join(' and ');
}
