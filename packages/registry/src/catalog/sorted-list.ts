import { binarySearch } from '@muster/base';

/** Returns the first index whose item is not `isBefore`. All items that are `isBefore` must come first. */
export function lowerBound<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  return binarySearch(items.length, (i) => isBefore(items[i] as T));
}

/** Keeps items in the order of their names. They are in an array, so that a snapshot is one quick copy. */
export class SortedList<T> {
  readonly items: T[] = [];
  readonly #getName: (item: T) => string;

  constructor(getName: (item: T) => string) {
    this.#getName = getName;
  }

  get(name: string): T | undefined {
    return this.#getIfNamed(this.#findIndex(name), name);
  }

  /** Lists the items whose names begin with `prefix`. */
  listByPrefix(prefix: string): T[] {
    const isBeforeEnd = (item: T) => this.#getName(item).slice(0, prefix.length) <= prefix;
    return this.items.slice(this.#findIndex(prefix), lowerBound(this.items, isBeforeEnd));
  }

  /** Sets the item of that name, or removes it if `item` is `undefined`. Returns the former item. */
  set(name: string, item: T | undefined): T | undefined {
    const at = this.#findIndex(name);
    const former = this.#getIfNamed(at, name);
    if (item !== undefined) this.items.splice(at, former ? 1 : 0, item);
    else if (former) this.items.splice(at, 1);
    return former;
  }

  #findIndex(name: string): number {
    return lowerBound(this.items, (item) => this.#getName(item) < name);
  }

  #getIfNamed(at: number, name: string): T | undefined {
    const item = this.items[at];
    return item !== undefined && this.#getName(item) === name ? item : undefined;
  }
}

export const isSameList = <T>(a: readonly T[], b: readonly T[]): boolean =>
  a.length === b.length && a.every((item, i) => item === b[i]);
