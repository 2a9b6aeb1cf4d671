/**
 * The order that the answers themselves claim: every one says at which revision of the store it was given. Searching
 * has then little left to do but to find places for what was never answered.
 */
import type { Action, Answer, Operation } from '../model/history.ts';
import { describe } from './explain.ts';
import { hasWritten, type Timed } from './steps.ts';

type RevisionOrder = {
  /** Operations with their revisions as the time at which they took effect. */
  readonly timed: readonly Timed[];
  readonly revisionsWithin: (first: number, last: number) => readonly number[];
  /** Why the revisions alone cannot be right. */
  readonly contradiction: string | undefined;
};

type Placed = {
  readonly operation: Operation;
  /** Undefined where nobody knows of an effect. */
  readonly revision: number | undefined;
  readonly writes: boolean;
};

/** `whole`: the history has a read of every state that the keys were in. */
export function byRevision(history: readonly Operation[], whole: boolean): RevisionOrder {
  const writers = new Map<number, Operation>();
  const contradictions: string[] = [];
  const own = (revision: number, operation: Operation) => {
    const other = writers.get(revision);
    if (other)
      contradictions.push(`both made revision ${revision}: ${describe(other)}; ${describe(operation)}`);
    writers.set(revision, operation);
  };
  for (const operation of history) {
    if (operation.answer && hasWritten(operation)) own(operation.answer.revision, operation);
  }
  const seen = revealed(history, writers);
  for (const [operation, revision] of seen) own(revision, operation);
  const placed = history.map((operation): Placed => {
    const revision = operation.answer?.revision ?? seen.get(operation);
    return { operation, revision, writes: operation.answer === undefined || hasWritten(operation) };
  });
  const { timed, late } = inTime(placed);
  const revisionsWithin = candidates(history, writers, whole);
  return { timed, revisionsWithin, contradiction: [...contradictions, ...late][0] };
}

/**
 * Which revisions a write may have had that was never answered: one that others mention, or the first that nobody does,
 * there or behind one that keys are compared with. Which of the others it was makes no difference to anyone.
 */
function candidates(
  history: readonly Operation[],
  writers: ReadonlyMap<number, Operation>,
  whole: boolean,
): (first: number, last: number) => readonly number[] {
  const compared = new Set<number>();
  const mentioned = new Set<number>();
  for (const operation of history) {
    for (const { target, operand } of operation.compare ?? []) {
      if (target === 'mod' || target === 'create') compared.add(Number(operand));
    }
    // A deletion shows only as a read at its revision.
    if (whole && operation.answer) mentioned.add(operation.answer.revision);
    for (const [, result] of resultsOf(operation)) {
      if (result.type === 'get' && result.seen) {
        mentioned.add(result.seen.modRevision).add(result.seen.createRevision);
      }
    }
  }
  if (!whole) for (const revision of compared) mentioned.add(revision);
  const unmentioned = (from: number, last = Number.POSITIVE_INFINITY) => {
    let revision = from;
    while (revision <= last && (writers.has(revision) || mentioned.has(revision))) revision++;
    return revision;
  };
  const open = new Set([...mentioned].filter((revision) => !writers.has(revision)));
  if (!whole) for (const revision of compared) open.add(unmentioned(Math.max(2, revision + 1)));
  const sorted = [...open].toSorted((a, b) => a - b);
  return (first, last) => {
    if (first > last) return [];
    const found = sorted.slice(placeOf(sorted, first), placeOf(sorted, last + 1));
    if (whole) return found;
    const other = unmentioned(first, last);
    return other > last || found.includes(other) ? found : [other, ...found];
  };
}

/** The place of the first that is not smaller. */
function placeOf(sorted: readonly number[], least: number): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((sorted[middle] as number) < least) low = middle + 1;
    else high = middle;
  }
  return low;
}

function resultsOf({ success, failure = [], answer }: Operation): [Action, Answer['results'][number]][] {
  const actions = answer?.succeeded === false ? failure : success;
  return (answer?.results ?? []).map((result, i) => [actions[i] as Action, result]);
}

/** Writes that were never answered, with the revision at which readers saw what only they can have written. */
function revealed(
  history: readonly Operation[],
  writers: ReadonlyMap<number, Operation>,
): ReadonlyMap<Operation, number> {
  const authors = new Map<string, Operation[]>();
  for (const operation of history) {
    const { success, failure = [], answer } = operation;
    const actions = answer ? resultsOf(operation).map(([action]) => action) : [...success, ...failure];
    for (const action of actions) {
      if (action.type !== 'put') continue;
      const name = `${action.key}\0${action.value}`;
      const known = authors.get(name);
      if (known) known.push(operation);
      else authors.set(name, [operation]);
    }
  }
  const found = new Map<Operation, number>();
  for (const operation of history) {
    for (const [{ key }, result] of resultsOf(operation)) {
      if (result.type !== 'get' || !result.seen || writers.has(result.seen.modRevision)) continue;
      const [only, another] = authors.get(`${key}\0${result.seen.value}`) ?? [];
      if (only && !another && !only.answer && !found.has(only)) found.set(only, result.seen.modRevision);
    }
  }
  return found;
}

/**
 * What began after an answer comes after it, a write strictly; a serializable read may be old, but nothing that it saw
 * may have begun after it.
 */
function inTime(placed: readonly Placed[]): { readonly timed: Timed[]; readonly late: string[] } {
  const returns = placed
    .filter(({ operation }) => operation.answer)
    .toSorted((a, b) => a.operation.return - b.operation.return);
  const timed: Timed[] = [];
  const late: string[] = [];
  let at = 0;
  let newest: Placed | undefined;
  for (const { operation, revision, writes } of placed.toSorted(
    (a, b) => a.operation.call - b.operation.call,
  )) {
    for (; (returns[at]?.operation.return ?? Number.POSITIVE_INFINITY) < operation.call; at++) {
      const returned = returns[at] as Placed;
      if ((returned.revision ?? 0) > (newest?.revision ?? 0)) newest = returned;
    }
    const least = newest?.revision ?? 0;
    if (revision === undefined) {
      const call = moment(least, false) + 1;
      timed.push({
        whole: operation,
        operation,
        call,
        return: Number.POSITIVE_INFINITY,
        revision,
        optional: true,
      });
      continue;
    }
    if (newest && !operation.serializable && revision < least + (writes ? 1 : 0)) {
      const words = `came after an answer of revision ${least}, and is of revision ${revision}`;
      late.push(`${describe(operation)} ${words}: ${describe(newest.operation)}`);
    }
    const when = moment(revision, writes);
    timed.push({ whole: operation, operation, call: when, return: when, revision, optional: false });
  }
  return { timed, late };
}

/** A revision's write comes before whatever reads it, and those before the next write. */
function moment(revision: number, writes: boolean): number {
  return 2 * revision + (writes ? 0 : 1);
}
