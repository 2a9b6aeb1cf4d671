import type { ConfigRollout } from './resources.ts';

/**
 * Returns the exit status of a command that has followed a change: 0 if every reader has it, 6 if it was refused, rolled back or
 * replaced, and otherwise 1. With `goal`, the command has itself ended the change, so that this end is its success.
 */
export function toRolloutExitStatus(
  { state, done, readers, unknown = [] }: Pick<ConfigRollout, 'state' | 'done' | 'readers' | 'unknown'>,
  goal?: 'rolled-back',
): 0 | 1 | 6 {
  if (state === 'planned') return 0;
  if (state !== goal && (state === 'refused' || state === 'rolled-back' || state === 'replaced')) return 6;

  const lacking = readers.refused + readers.silent + readers.behind + readers.ahead + unknown.length;
  return done && lacking === 0 ? 0 : 1;
}
