/**
 * Keys that can be checked apart: each alone being linearizable, all are (Herlihy and Wing 1990). Keys that operations
 * touch together stay together, as far as that matters.
 */
import type { Operation } from '../model/history.ts';
import type { Timed } from './steps.ts';

export function keysOf({ compare = [], success, failure = [] }: Operation): string[] {
  return [...compare, ...success, ...failure].map(({ key }) => key);
}

/**
 * `whole`: what an operation touches stays together.
 * `ordered`: the answered operations have their places in one order already. Then a transaction can be checked key by key,
 * each part at its place, unless what it did to one key hangs on another in a way that its answer does not tell.
 * `loose`: every key by itself. What is wrong then is wrong, but not all that is wrong shows.
 */
export function groupsOf(timed: readonly Timed[], how: 'whole' | 'ordered' | 'loose'): Timed[][] {
  const sets = new DisjointSets();
  for (const { operation } of timed) {
    const keys = keysOf(operation);
    const { answer, compare = [] } = operation;
    for (const key of keys) sets.add(key);
    if (how === 'whole' || (how === 'ordered' && !answer)) sets.join(keys);
    else if (how === 'ordered' && answer?.succeeded === false) sets.join(compare.map(({ key }) => key));
  }
  const groups = new Map<string, Timed[]>();
  for (const each of timed) {
    const roots = new Set(keysOf(each.operation).map((key) => sets.rootOf(key)));
    for (const root of roots) {
      const part = roots.size === 1 ? each : { ...each, operation: partOf(each.operation, root, sets) };
      const group = groups.get(root);
      if (group) group.push(part);
      else groups.set(root, [part]);
    }
  }
  return [...groups.values()];
}

function partOf(operation: Operation, root: string, sets: DisjointSets): Operation {
  const within = ({ key }: { readonly key: string }) => sets.rootOf(key) === root;
  const { compare = [], success, failure = [], answer } = operation;
  const actions = answer?.succeeded === false ? failure : success;
  const results = answer?.results.filter((_, i) => actions[i] && within(actions[i]));
  // That one of them does not hold says nothing of each.
  const untold = answer?.succeeded === false && !compare.every(within);
  return {
    ...operation,
    compare: untold ? [] : compare.filter(within),
    success: success.filter(within),
    failure: failure.filter(within),
    ...(answer && results && { answer: { ...answer, results } }),
  };
}

class DisjointSets {
  readonly #parents = new Map<string, string>();

  add(key: string): void {
    if (!this.#parents.has(key)) this.#parents.set(key, key);
  }

  join([first, ...others]: readonly string[]): void {
    if (first === undefined) return;
    for (const key of others) this.#parents.set(this.rootOf(key), this.rootOf(first));
  }

  rootOf(key: string): string {
    const parent = this.#parents.get(key) as string;
    if (parent === key) return key;
    const root = this.rootOf(parent);
    this.#parents.set(key, root);
    return root;
  }
}
