/** How a change of a configuration has ended, for the gateway, the SDK, the commands and the console alike. */
import type { ConfigHiding, ConfigRollout } from './resources.ts';

type Outcome = Pick<ConfigRollout, 'state' | 'done' | 'readers' | 'unknown' | 'now' | 'hidden'>;

/**
 * Returns the exit status of a command that has followed a change: 0 if every reader has it, 6 if it was refused, rolled back or
 * replaced, and otherwise 1. With `goal`, the command has itself ended the change, so that this end is its success.
 */
export function toRolloutExitStatus(rollout: Outcome, goal?: 'rolled-back'): 0 | 1 | 6 {
  const { state, done } = rollout;
  if (state === 'planned') return 0;
  if (state !== goal && (state === 'refused' || state === 'rolled-back' || state === 'replaced')) return 6;

  return done && countLacking(rollout) === 0 && !isHiddenKillSwitch(rollout) ? 0 : 1;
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

/** Says in one sentence why a change has another exit status than 0. */
export function describeRolloutFailure(rollout: ConfigRollout, goal?: 'rolled-back'): string {
  const { state, done, reason, held, hidden = [] } = rollout;
  const ending = held && state === 'refused' ? 'held back' : state.replace('-', ' ');

  if (toRolloutExitStatus(rollout, goal) === 6)
    // The reason may begin with the state.
    return reason?.startsWith(`${ending} by `)
      ? `the change was ${reason}`
      : `the change was ${ending}${reason ? `: ${reason}` : ''}`;

  if (isHiddenKillSwitch(rollout))
    return `the change stands, but ${hidden.map(describeHiding).join(', and ')}`;
  if (!done) return `the change is not done yet, and the servers go on with it${reason ? `: ${reason}` : ''}`;
  return `the change ${goal ? 'was rolled back' : 'stands'}, but not all readers have confirmed that`;
}
