import { binarySearch } from '@muster/base';

/** Returns the first index whose item is not `isBefore`. Those that are must all come first. */
export function lowerBound<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  return binarySearch(items.length, (i) => isBefore(items[i] as T));
}

/** Keeps items in the order of their names. It is an array, so that a snapshot is one quick copy. */
export class SortedList<T> {
  readonly items: T[] = [];
  readonly #nameOf: (item: T) => string;

  constructor(nameOf: (item: T) => string) {
    this.#nameOf = nameOf;
  }

  get(name: string): T | undefined {
    return this.#named(this.#indexOf(name), name);
  }

  /** Removes the item of that name if `item` is `undefined`. Returns the former one. */
  set(name: string, item: T | undefined): T | undefined {
    const at = this.#indexOf(name);
    const former = this.#named(at, name);
    if (item !== undefined) this.items.splice(at, former ? 1 : 0, item);
    else if (former) this.items.splice(at, 1);
    return former;
  }

  #indexOf(name: string): number {
    return lowerBound(this.items, (item) => this.#nameOf(item) < name);
  }

  #named(at: number, name: string): T | undefined {
    const item = this.items[at];
    return item !== undefined && this.#nameOf(item) === name ? item : undefined;
  }
}
