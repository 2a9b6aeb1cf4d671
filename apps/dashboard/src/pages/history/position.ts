/** Where a step back or forth leads. */
import type { History, HistoryStep } from '@muster/contract';

type Known = Pick<History, 'revision' | 'oldest'> & {
  readonly steps: readonly Pick<HistoryStep, 'revision'>[];
};

/**
 * Returns the revision of the change before the one that is shown at `at`, or the oldest state, or `undefined` at the
 * beginning. `history` may be that of another revision, because keys repeat faster than answers arrive.
 */
export function earlier({ revision, oldest, steps }: Known, at: number): number | undefined {
  const upTo = steps.filter((step) => step.revision <= at);
  const [previous, current] = [upTo.at(-2), upTo.at(-1)];
  if (at > Math.max(revision, steps.at(-1)?.revision ?? 0)) return at - 1;
  if (previous) return previous.revision;
  if (at === revision) return current && oldest;
  // A revision between two changes shows the first of them, which the next answer will name.
  const before = (current?.revision ?? at) - 1;
  return before < oldest ? undefined : before;
}

/** Returns the revision of the next change after `at`, if one is known. */
export function later({ revision, steps }: Known, at: number): number | undefined {
  if (at < Math.min(revision, steps[0]?.revision ?? revision)) return undefined;
  return steps.find((step) => step.revision > at)?.revision;
}
