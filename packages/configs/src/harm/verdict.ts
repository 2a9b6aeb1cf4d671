/** Gives the verdict on one step of a trial in one service, and puts it into words. */
import { assess, type Difference } from './assessment.ts';
import { findFailingCalls } from './outgoing-calls.ts';
import type { TrialFindings } from './question.ts';
import type { ServiceTrial, TrialVerdict } from './trial.ts';
import type { Ailment } from './vitals.ts';

/** Suspicious evidence prolongs a step by at most this time. */
const PROLONGED_MS = 10_000;
/** Without calls, a step waits for the registry's health checks, but at most until it has lasted this long. */
const CHECKS_MAX_MS = 60_000;

const AILMENTS = {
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
const IF_MEANT = '. If that is meant, make the change again with --now';

type TrialFacts = {
  /** What the clients of all servers have reported. */
  readonly findings: readonly TrialFindings[];
  /** An instance on trial that has fallen ill or has expired. */
  readonly ailment?: Ailment | undefined;
  /** The time that the registry's checks need to find that an instance on trial has failed. */
  readonly checkMs?: number;
};

export function decide(trial: ServiceTrial, { findings, ailment, checkMs = 0 }: TrialFacts): TrialVerdict {
  const who = nameInstances(trial.instances);
  const isLate = trial.overtimeMs >= PROLONGED_MS;
  const { difference, ejection, failsWithoutStandard, calls, errors } = assess(findings, isLate);
  const harm = (reason: string): TrialVerdict => ({ verdict: 'harm', reason, calls, errors });
  const wait = (reason: string): TrialVerdict => ({ verdict: 'wait', reason, calls, errors });
  if (ailment) return harm(`${ailment.id} ${AILMENTS[ailment.kind]}`);

  const outgoing = findFailingCalls(findings.flatMap((part) => part.outgoing));
  if (difference?.isProven)
    return harm(describe(who, difference) + (difference.aspect === 'errors' ? '' : IF_MEANT));
  if (ejection) return harm(ejection);
  if (failsWithoutStandard) return harm(`calls to ${who} fail: ${errors} of ${calls} were errors`);
  if (outgoing?.isProven) return harm(`calls from ${who} fail more often: ${outgoing.text}`);

  const figures =
    calls > 0 ? `${who} had ${errors} errors in ${calls} calls` : `no caller has reported calls to ${who}`;
  if (trial.overtimeMs < 0) return wait(figures);
  if (difference && !isLate) return wait(`comparing for longer, because ${difference.describe()}`);
  if (outgoing && !isLate) return wait(`comparing for longer, because ${outgoing.text}`);
  if (calls > 0) return { verdict: 'fine', reason: `${figures}, which is no worse`, calls, errors };

  const elapsedMs = Math.max(0, ...findings.map((part) => part.elapsedMs));
  if (elapsedMs < Math.min(checkMs, CHECKS_MAX_MS))
    return wait(`waiting for the health checks, because ${figures}`);
  return { verdict: 'fine', reason: `${figures}, so only health and crashes have counted`, calls, errors };
}

function describe(who: string, { aspect, standard, describe }: Difference): string {
  return `calls to ${who} ${ASPECTS[aspect]}: ${describe()} ${standard === 'past' ? 'before the change' : 'to the other instances'}`;
}

function nameInstances([first = 'the trial', ...others]: readonly string[]): string {
  return others.length > 1 ? `${first} and ${others.length} more` : [first, ...others].join(' and ');
}
