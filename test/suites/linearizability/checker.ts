/**
 * Whether a history is linearizable: whether all operations can be put into one order that agrees with every answer and
 * with time, what ended before another began being first.
 */
import type { Operation } from '../model/history.ts';
import { explain } from './explain.ts';
import { groupsOf } from './groups.ts';
import { byRevision } from './revision-order.ts';
import { Search, type SearchOptions } from './search.ts';
import { stepsOf, type Timed } from './steps.ts';

type CheckResult =
  | { readonly verdict: 'ok'; readonly attempts: number }
  | { readonly verdict: 'violation'; readonly attempts: number; readonly explanation: string }
  /** The bound was reached first. */
  | { readonly verdict: 'undecided'; readonly attempts: number };

/** About a second's worth. */
const ATTEMPTS_MAX = 1_000_000;
const ATTEMPTS_SOON = 20;

export type CheckOptions = {
  /**
   * `checked`: every revision in an answer must be right, which also leaves little to search. `ignored`: only what was
   * read, written, compared and counted has to agree.
   */
  readonly revisions?: 'checked' | 'ignored';
  /** The history has a read of every state that the keys were in: no write can hide between two of them. */
  readonly whole?: boolean;
  /** Of the search, in attempts to put an operation next, so that the verdict is the same on every machine. */
  readonly attemptsMax?: number;
  /** Of these, how many for an operation before it is looked for what is wrong with parts of the history. */
  readonly attemptsSoon?: number;
};

export function checkHistory(
  history: readonly Operation[],
  {
    revisions = 'checked',
    whole = false,
    attemptsMax = ATTEMPTS_MAX,
    attemptsSoon = ATTEMPTS_SOON,
  }: CheckOptions = {},
): CheckResult {
  const limits = { attemptsMax, attemptsSoon };
  const order = byRevision(history, whole);
  const claimed: CheckResult = order.contradiction
    ? { verdict: 'violation', attempts: 0, explanation: order.contradiction }
    : checkGroups(groupsOf(order.timed, 'ordered'), { ...limits, revisionsWithin: order.revisionsWithin });
  // An order that agrees with all revisions also does with none of them.
  if (revisions === 'checked' || claimed.verdict === 'ok') return claimed;
  return checkGroups(groupsOf(history.map(byClock), 'whole'), limits);
}

function checkGroups(
  groups: readonly (readonly Timed[])[],
  { attemptsSoon, ...options }: SearchOptions & { readonly attemptsSoon: number },
): CheckResult {
  const budget = new Budget(options);
  let undecided = false;
  for (const group of groups) {
    const verdict = checkGroup(group, budget, attemptsSoon);
    if (typeof verdict === 'object') {
      return { verdict: 'violation', attempts: budget.attempts, explanation: verdict.explanation };
    }
    undecided ||= verdict === 'undecided';
  }
  return { verdict: undecided ? 'undecided' : 'ok', attempts: budget.attempts };
}

type Verdict = 'ok' | 'undecided' | { readonly explanation: string };

/** Most that is right is soon found to be, and most that is wrong shows where there is less to search. */
function checkGroup(group: readonly Timed[], budget: Budget, attemptsSoon: number): Verdict {
  const soon = budget.search(group, { attemptsMax: attemptsSoon * group.length });
  if (soon !== 'undecided') return soon;
  for (const part of [...groupsOf(group, 'loose'), group]) {
    const verdict = budget.search(part, { repeats: true });
    if (typeof verdict === 'object') return verdict;
  }
  return budget.search(group, {});
}

/** Of all searches for one history together. */
class Budget {
  attempts = 0;
  readonly #options: SearchOptions;

  constructor(options: SearchOptions) {
    this.#options = options;
  }

  search(group: readonly Timed[], more: Partial<SearchOptions>): Verdict {
    const { attemptsMax, revisionsWithin } = this.#options;
    const left = attemptsMax - this.attempts;
    const steps = stepsOf(group, revisionsWithin !== undefined);
    const options = { ...this.#options, ...more, attemptsMax: Math.min(left, more.attemptsMax ?? left) };
    const found = new Search(steps, options).run();
    this.attempts += found.attempts;
    return found.verdict === 'violation' ? { explanation: explain(found, steps) } : found.verdict;
  }
}

/** A serializable read may see any state that there was before it returned. */
function byClock(operation: Operation): Timed {
  const { answer, call, serializable } = operation;
  return {
    whole: operation,
    operation,
    call: serializable ? Number.NEGATIVE_INFINITY : call,
    return: answer ? operation.return : Number.POSITIVE_INFINITY,
    revision: undefined,
    optional: !answer,
  };
}
