import { IntegerMap } from '@muster/base';

/** These fields belong to `TimerWheel`. `next` and `previous` are `undefined` while the item is in no slot. */
type Slotted<T> = { slot: number; next: T | undefined; previous: T | undefined };

/**
 * Groups items by a number, in the order of their arrival. An item can leave in constant time. Each slot is a ring of
 * its items, because a `Set` for each would double the memory of leases that all end at different times.
 */
export class TimerWheel<T extends Slotted<T>> {
  readonly #firsts = new IntegerMap<number, T>();

  /** The item must not be in a slot. */
  add(slot: number, item: T): void {
    const first = this.#firsts.get(slot);
    if (first === undefined) this.#firsts.set(slot, item);
    const [previous, next] = first === undefined ? [item, item] : [first.previous as T, first];
    item.slot = slot;
    item.previous = previous;
    item.next = next;
    previous.next = item;
    next.previous = item;
  }

  /** Does nothing if the item is in no slot. */
  remove(item: T): void {
    const { slot, previous, next } = item;
    if (previous === undefined || next === undefined) return;
    if (next === item) this.#firsts.delete(slot);
    else if (this.#firsts.get(slot) === item) this.#firsts.set(slot, next);
    previous.next = next;
    next.previous = previous;
    item.next = undefined;
    item.previous = undefined;
  }

  /** Empties a slot and returns its items. */
  take(slot: number): T[] {
    const items: T[] = [];
    for (let item = this.#firsts.get(slot); item?.next !== undefined;) {
      const next: T = item.next;
      item.next = undefined;
      item.previous = undefined;
      items.push(item);
      item = next;
    }
    this.#firsts.delete(slot);
    return items;
  }

  /** Forgets all items. They may be added again, but must not be removed before that. */
  clear(): void {
    this.#firsts.clear();
  }
}
