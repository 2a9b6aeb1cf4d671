/** What an operation does to the keys that it touches, and whether that agrees with what it was answered. */
import { compareBytes, utf8 } from '@muster/base';
import type { Compare } from '../model/history.ts';

/** A key that is there. `value` is a number of the table of values; revisions that are not looked at are undefined. */
export type Cell = {
  readonly value: number;
  readonly version: number;
  readonly mod: number | undefined;
  readonly create: number | undefined;
};

/** `revision` is the store's, as far as the order so far shows it. */
export type State = { readonly cells: readonly (Cell | undefined)[]; readonly revision: number };

export type KeyCompare = Compare & {
  readonly at: number;
  /** The operand as a number of the table, where values are compared for equality. */
  readonly value: number | undefined;
};

export type Effect =
  | { readonly type: 'get'; readonly at: number; readonly seen: Cell | undefined | 'anything' }
  | { readonly type: 'put'; readonly at: number; readonly value: number }
  | { readonly type: 'delete'; readonly at: number; readonly deleted: number | undefined };

/** One way in which an operation may have gone: its comparisons held or not, and then this was done. */
export type Branch = {
  readonly compares: readonly KeyCompare[];
  readonly holds: boolean;
  readonly effects: readonly Effect[];
};

/** What the numbers in a state stand for. */
export type Tables = {
  /** By the numbers of values. */
  readonly texts: readonly string[];
  /** By key: the first version that nothing ever looks at. Those behind it are as good as it. */
  readonly lastVersions: readonly number[];
};

/** The state after it, or undefined if it cannot have gone like this here, or not at that revision. */
export function follow(
  state: State,
  branch: Branch,
  revision: number | undefined,
  { texts, lastVersions }: Tables,
): State | undefined {
  const { compares, holds, effects } = branch;
  if (compares.length > 0 && !mayHold(state, compares, holds, texts)) return undefined;
  let { cells } = state;
  for (const effect of effects) {
    const before = cells[effect.at];
    if (effect.type === 'get') {
      if (effect.seen !== 'anything' && !isSame(before, effect.seen)) return undefined;
      continue;
    }
    const there = before ? 1 : 0;
    if (effect.type === 'delete' && (effect.deleted ?? there) !== there) return undefined;
    const after = effect.type === 'put' ? written(effect, before, revision, lastVersions) : undefined;
    if (after !== before) cells = cells.with(effect.at, after);
  }
  const wrote = cells !== state.cells;
  if (revision === undefined) return wrote ? { cells, revision: state.revision } : state;
  if (revision < state.revision + (wrote ? 1 : 0)) return undefined;
  return { cells, revision };
}

function written(
  { at, value }: Extract<Effect, { type: 'put' }>,
  before: Cell | undefined,
  revision: number | undefined,
  lastVersions: readonly number[],
): Cell {
  const version = Math.min((before?.version ?? 0) + 1, lastVersions[at] as number);
  return { value, version, mod: revision, create: before ? before.create : revision };
}

function isSame(a: Cell | undefined, b: Cell | undefined): boolean {
  if (!a || !b) return a === b;
  return a.value === b.value && a.version === b.version && a.mod === b.mod && a.create === b.create;
}

/** Whether all of the comparisons may hold, or may not. */
function mayHold(
  state: State,
  compares: readonly KeyCompare[],
  holds: boolean,
  texts: Tables['texts'],
): boolean {
  let open = false;
  for (const compare of compares) {
    const holdsHere = isTrue(compare, state.cells[compare.at], texts);
    if (holdsHere === false) return !holds;
    open ||= holdsHere === undefined;
  }
  return holds || open;
}

/** As etcd compares: a key that is not there has 0 for every number, and no value that anything compares with. */
function isTrue(compare: KeyCompare, cell: Cell | undefined, texts: Tables['texts']): boolean | undefined {
  const { target, result, operand } = compare;
  if (target === 'value') {
    if (!cell) return false;
    if (result === 'equal') return cell.value === compare.value;
    if (result === 'notEqual') return cell.value !== compare.value;
    const order = compareBytes(utf8(texts[cell.value] as string), utf8(String(operand)));
    return result === 'less' ? order < 0 : order > 0;
  }
  // Nothing in these histories has a lease.
  const actual = cell && target !== 'lease' ? cell[target] : 0;
  const asked = Number(operand);
  // The first write of a store has revision 2.
  if (actual === undefined) return asked < 2 ? result === 'greater' || result === 'notEqual' : undefined;
  if (result === 'equal') return actual === asked;
  if (result === 'notEqual') return actual !== asked;
  return result === 'less' ? actual < asked : actual > asked;
}
