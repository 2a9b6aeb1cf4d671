/** Names are not told apart below a branch that gets one part in this many, which limits the size of the tree. */
const SHARE_DIVISOR_MAX = 1024;

type Link<T> = { readonly item: T; next: Link<T> | undefined };

/** A node of a radix tree. A leaf has items, and any other node has branches. Only the root may be empty. */
type Branch<T> = {
  /** The part of the name between the parent and this node. The leaf of names that end at the parent has none. */
  part: string;
  branches: Branch<T>[];
  first: Link<T> | undefined;
  last: Link<T> | undefined;
};

const branchOf = <T>(part: string): Branch<T> => ({ part, branches: [], first: undefined, last: undefined });

/**
 * A queue of named items that is fair among prefixes: wherever names diverge, the continuations are served round-robin.
 * Any number of items under one prefix therefore at most alternates with an item outside it, and nobody has
 * to say where that prefix ends. Items of the same name keep their order.
 */
export class PrefixQueue<T> {
  readonly #root = branchOf<T>('');

  get isEmpty(): boolean {
    return this.#root.branches.length === 0;
  }

  push(name: string, item: T): void {
    const leaf = this.#leafFor(name);
    const link = { item, next: undefined };
    if (leaf.last) leaf.last.next = link;
    else leaf.first = link;
    leaf.last = link;
  }

  shift(): T | undefined {
    return this.isEmpty ? undefined : takeFrom(this.#root);
  }

  #leafFor(name: string): Branch<T> {
    let node = this.#root;
    for (let at = 0, divisor = 1; ;) {
      const initial = divisor < SHARE_DIVISOR_MAX ? name[at] : undefined;
      const next = node.branches.find(({ part }) => part[0] === initial);
      if (next === undefined) {
        const leaf = branchOf<T>(initial === undefined ? '' : name.slice(at));
        node.branches.push(leaf);
        return leaf;
      }
      if (initial === undefined) return next;
      let shared = 1;
      while (shared < next.part.length && next.part[shared] === name[at + shared]) shared++;
      at += shared;
      divisor *= node.branches.length;
      if (shared < next.part.length || (next.first && at < name.length)) split(next, shared);
      else if (next.first) return next;
      node = next;
    }
  }
}

/** Moves all that `node` holds into a new branch, which begins after `length` characters of its part. */
function split<T>(node: Branch<T>, length: number): void {
  node.branches = [{ ...node, part: node.part.slice(length) }];
  node.part = node.part.slice(0, length);
  node.first = undefined;
  node.last = undefined;
}

function takeFrom<T>(node: Branch<T>): T {
  const { first, branches } = node;
  if (first) {
    node.first = first.next;
    return first.item;
  }
  const next = branches.shift() as Branch<T>;
  const item = takeFrom(next);
  if (next.first || next.branches.length > 0) branches.push(next);
  return item;
}
