type Node<T> = {
  readonly start: string;
  readonly end: string;
  readonly value: T;
  /** The nodes on the longest path down from this one, including it. */
  height: number;
  /** The greatest `end` in this subtree. */
  maxEnd: string;
  left: Node<T> | undefined;
  right: Node<T> | undefined;
};

type Side = 'left' | 'right';

/**
 * Half-open intervals of strings with one value each, and the question "which intervals hold this point?" answered
 * in O(log n + answers). It is an AVL tree ordered by (start, end), in which each node knows the greatest end below it.
 * Clients choose the intervals, so its balance must not rest on chance.
 */
export class IntervalTree<T> {
  #root: Node<T> | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get height(): number {
    return heightOf(this.#root);
  }

  get(start: string, end: string): T | undefined {
    let node = this.#root;
    while (node) {
      const order = compare(start, end, node);
      if (order === 0) return node.value;
      node = order < 0 ? node.left : node.right;
    }
    return undefined;
  }

  /** The interval must not be there yet. */
  insert(start: string, end: string, value: T): void {
    const node = { start, end, value, height: 1, maxEnd: end, left: undefined, right: undefined };
    this.#root = insert(this.#root, node);
    this.#size++;
  }

  /** The interval must be there. */
  delete(start: string, end: string): void {
    this.#root = remove(this.#root as Node<T>, start, end);
    this.#size--;
  }

  /** Appends to `out` the values of all intervals with start <= point < end, in order of (start, end). */
  stab(point: string, out: T[]): void {
    if (this.#root) stab(this.#root, point, out);
  }
}

function compare<T>(start: string, end: string, node: Node<T>): number {
  if (start !== node.start) return start < node.start ? -1 : 1;
  return end === node.end ? 0 : end < node.end ? -1 : 1;
}

function stab<T>(node: Node<T>, point: string, out: T[]): void {
  if (node.maxEnd <= point) return;
  if (node.left) stab(node.left, point, out);
  if (node.start > point) return;
  if (point < node.end) out.push(node.value);
  if (node.right) stab(node.right, point, out);
}

function insert<T>(root: Node<T> | undefined, node: Node<T>): Node<T> {
  if (!root) return node;
  if (compare(node.start, node.end, root) < 0) root.left = insert(root.left, node);
  else root.right = insert(root.right, node);
  return balance(root);
}

function remove<T>(root: Node<T>, start: string, end: string): Node<T> | undefined {
  const order = compare(start, end, root);
  if (order < 0) root.left = remove(root.left as Node<T>, start, end);
  else if (order > 0) root.right = remove(root.right as Node<T>, start, end);
  else if (!root.left || !root.right) return root.left ?? root.right;
  else {
    let next = root.right;
    while (next.left) next = next.left;
    next.right = remove(root.right, next.start, next.end);
    next.left = root.left;
    return balance(next);
  }
  return balance(root);
}

/** Restores the balance of a node whose subtrees differ in height by at most two. Returns the subtree's new root. */
function balance<T>(node: Node<T>): Node<T> {
  const lean = heightOf(node.left) - heightOf(node.right);
  if (Math.abs(lean) <= 1) return update(node);
  const high = lean > 0 ? 'left' : 'right';
  const low = lean > 0 ? 'right' : 'left';
  const child = node[high] as Node<T>;
  if (heightOf(child[low]) > heightOf(child[high])) node[high] = raise(child, low, high);
  return raise(node, high, low);
}

/** Rotates the child on `side` into the node's position. */
function raise<T>(node: Node<T>, side: Side, other: Side): Node<T> {
  const child = node[side] as Node<T>;
  node[side] = child[other];
  child[other] = update(node);
  return update(child);
}

function heightOf<T>(node: Node<T> | undefined): number {
  return node?.height ?? 0;
}

function update<T>(node: Node<T>): Node<T> {
  let max = node.end;
  if (node.left && node.left.maxEnd > max) max = node.left.maxEnd;
  if (node.right && node.right.maxEnd > max) max = node.right.maxEnd;
  node.maxEnd = max;
  node.height = 1 + Math.max(heightOf(node.left), heightOf(node.right));
  return node;
}
