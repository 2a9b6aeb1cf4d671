/** How a change of a configuration has ended, for the gateway, the SDK, the commands and the console alike. */
import type { ConfigDrift, ConfigHiding, ConfigRollout } from './resources.ts';

type Outcome = Pick<ConfigRollout, 'state' | 'done' | 'readers' | 'unknown' | 'now' | 'hidden' | 'drift'>;

const DRIFT_NAMED_MAX = 10;

/**
 * Returns the exit status of a command that has followed a change: 0 if every reader has it, 6 if it was refused, rolled back or
 * replaced, and otherwise, or with drift, 1. With `goal`, the command has itself ended the change, so that this end is its success.
 */
export function toRolloutExitStatus(rollout: Outcome, goal?: 'rolled-back'): 0 | 1 | 6 {
  const { state, done } = rollout;
  if (state !== goal && (state === 'refused' || state === 'rolled-back' || state === 'replaced')) return 6;

  const isComplete = done && countLacking(rollout) === 0 && !isHiddenKillSwitch(rollout);
  return isComplete && !rollout.drift?.length ? 0 : 1;
}

function countLacking({ readers, unknown = [] }: Outcome): number {
  return readers.refused + readers.silent + readers.behind + readers.ahead + unknown.length;
}

/** Returns whether a change with `now` stands, while a higher layer keeps it from running readers. */
export function isHiddenKillSwitch({ state, now, hidden = [] }: Outcome): boolean {
  return (state === 'promoted' || state === 'unchanged') && now === true && hidden.length > 0;
}

/** Says whom a change does not reach, so that it completes "The change". */
export function describeHiding({ name, ns, lane, readers, fields }: ConfigHiding): string {
  const layer = `${name} in ${lane ? `lane ${lane} of ` : ''}namespace ${ns}`;
  const what = fields?.join(', ') ?? 'what it changes';
  return `does not reach ${readers} reader${readers === 1 ? '' : 's'}, because ${layer} overrides ${what}`;
}

/** Says how a layer differs from the files of an `apply`. */
export function describeDrift({
  name,
  ns,
  lane,
  version,
  cause,
  by,
  for: actsFor,
  owner,
}: ConfigDrift): string {
  const author = [by, actsFor].filter(Boolean).join(' for ');
  const causes = {
    edited: 'was edited by hand',
    foreign: `belongs to ${owner}`,
    unfiled: 'was written by hand, and has no file',
    unclaimed: `has no file, and was applied from ${owner ?? 'an unnamed folder'}, which may be this folder`,
  };
  const layer = `${name} in ${lane ? `lane ${lane} of ` : ''}namespace ${ns}`;
  return `${layer} ${causes[cause]} (version ${version}${author && `, by ${author}`})`;
}

/** Says in one sentence why a change has another exit status than 0. */
export function describeRolloutFailure(rollout: ConfigRollout, goal?: 'rolled-back'): string {
  const { state, done, reason, held, hidden = [], drift = [] } = rollout;
  const ending = held && state === 'refused' ? 'held back' : state.replace('-', ' ');

  if (toRolloutExitStatus(rollout, goal) === 6)
    // The reason may begin with the state.
    return reason?.startsWith(`${ending} by `)
      ? `the change was ${reason}`
      : `the change was ${ending}${reason ? `: ${reason}` : ''}`;

  if (drift.length > 0) {
    const more = drift.length > DRIFT_NAMED_MAX ? `; and ${drift.length - DRIFT_NAMED_MAX} more` : '';
    const named = drift.slice(0, DRIFT_NAMED_MAX).map(describeDrift).join('; ');
    return `these layers differ from the files, and were left alone: ${named}${more}`;
  }
  if (rollout.dryRun) return `not all readers have checked the dry run${reason ? `: ${reason}` : ''}`;
  if (isHiddenKillSwitch(rollout))
    return `the change stands, but ${hidden.map(describeHiding).join(', and ')}`;
  if (!done) return `the change is not done yet, and the servers go on with it${reason ? `: ${reason}` : ''}`;
  return `the change ${goal ? 'was rolled back' : 'stands'}, but not all readers have confirmed that`;
}
