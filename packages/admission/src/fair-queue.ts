import type { ClientId } from './client-id.ts';

/** An owner skips one round for each such span of CPU time that it used. A small write takes about this long. */
const MS_PER_TURN = 0.5;
/** The most that one task is charged, because the process may have been suspended while it ran. */
const CHARGE_MAX_MS = 100;
/** When this many owners have a charge on record, all charges are forgotten. */
const REMEMBERED_MAX = 10_000;
/** A line moves its items to the front only when more places than this are empty there. */
const GAP_MIN = 16;
/** On average, one call of `sweep` looks at no more items than this. */
const SWEPT_MAX = 500;

/** A round-robin of owners, each with one value. */
class Rota<V> {
  readonly #owners = new Map<unknown, V>();
  /** Milliseconds by which an owner is ahead of others. */
  readonly #ahead = new Map<unknown, number>();

  get(owner: unknown): V | undefined {
    return this.#owners.get(owner);
  }

  /** Adds an owner at the back. */
  add(owner: unknown, value: V): void {
    this.#owners.set(owner, value);
  }

  delete(owner: unknown): void {
    this.#owners.delete(owner);
  }

  /** Removes the owners whose value `isDone` picks. */
  prune(isDone: (value: V) => boolean): void {
    for (const [owner, value] of this.#owners) if (isDone(value)) this.#owners.delete(owner);
  }

  /** Removes and returns the next owner. One that has used more than its share is skipped while others wait. */
  shift(): readonly [owner: unknown, value: V] | undefined {
    for (const [owner, value] of this.#owners) {
      this.#owners.delete(owner);
      const ahead = this.#ahead.get(owner) ?? 0;
      if (ahead <= MS_PER_TURN || this.#owners.size === 0) {
        if (ahead > 0) this.#ahead.set(owner, Math.max(0, ahead - MS_PER_TURN));
        return [owner, value];
      }
      this.#ahead.set(owner, ahead - MS_PER_TURN);
      this.#owners.set(owner, value);
    }
    return undefined;
  }

  charge(owner: unknown, ms: number): void {
    // Charges matter only while somebody is waiting.
    if (this.#owners.size === 0 || this.#ahead.size >= REMEMBERED_MAX) this.#ahead.clear();
    else this.#ahead.set(owner, (this.#ahead.get(owner) ?? 0) + Math.min(ms, CHARGE_MAX_MS));
  }
}

/** One owner's items. An array's own `shift` would move all of them, once there are many thousands. */
class Line<T> {
  readonly #items: (T | undefined)[];
  #first = 0;

  constructor(item: T) {
    this.#items = [item];
  }

  get length(): number {
    return this.#items.length - this.#first;
  }

  push(item: T): void {
    this.#items.push(item);
  }

  /** The line must not be empty. */
  shift(): T {
    const item = this.#items[this.#first] as T;
    this.#items[this.#first++] = undefined;
    if (this.#first > Math.max(this.length, GAP_MIN)) {
      this.#items.splice(0, this.#first);
      this.#first = 0;
    }
    return item;
  }

  /** Moves the items that `picks` chooses to `taken`, and returns how many are left. */
  extract(picks: (item: T) => boolean, taken: T[]): number {
    let end = this.#first;
    for (let at = end; at < this.#items.length; at++) {
      const item = this.#items[at] as T;
      if (picks(item)) taken.push(item);
      else this.#items[end++] = item;
    }
    this.#items.length = end;
    return this.length;
  }

  /** Returns whether the item was in the line. */
  remove(item: T): boolean {
    const at = this.#items.indexOf(item, this.#first);
    if (at === this.#first) this.shift();
    else if (at >= 0) this.#items.splice(at, 1);
    return at >= 0;
  }
}

/** A queue that serves its owners round-robin. Each owner's items keep their order. */
export class RoundRobinQueue<T> {
  readonly #rota = new Rota<Line<T>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Items without an owner (`undefined`) count as one owner's. */
  push(owner: unknown, item: T): void {
    this.#size++;
    const own = this.#rota.get(owner);
    if (own === undefined) this.#rota.add(owner, new Line(item));
    else own.push(item);
  }

  /** The next owner's oldest item. */
  shift(): T | undefined {
    const next = this.#rota.shift();
    if (next === undefined) return undefined;
    const [owner, items] = next;
    const item = items.shift();
    this.#size--;
    if (items.length > 0) this.#rota.add(owner, items);
    return item;
  }

  /** Moves the items that `picks` chooses to `taken`, and returns how many are left. */
  extract(picks: (item: T) => boolean, taken: T[]): number {
    const before = taken.length;
    this.#rota.prune((line) => line.extract(picks, taken) === 0);
    return (this.#size -= taken.length - before);
  }

  /** Returns whether the item was waiting. */
  remove(owner: unknown, item: T): boolean {
    const items = this.#rota.get(owner);
    if (!items?.remove(item)) return false;
    this.#size--;
    if (items.length === 0) this.#rota.delete(owner);
    return true;
  }
}

/** Serves addresses round-robin, and connections within each. An address with slow tasks is served less often. */
export class FairQueue<T> {
  readonly #rota = new Rota<RoundRobinQueue<T>>();
  #size = 0;
  #maySweep = 0;

  get size(): number {
    return this.#size;
  }

  push(owner: ClientId | undefined, item: T): void {
    this.#size++;
    const address = flowOf(owner);
    const known = this.#rota.get(address);
    const queue = known ?? new RoundRobinQueue<T>();
    if (known === undefined) this.#rota.add(address, queue);
    queue.push(owner?.connection, item);
  }

  shift(): T | undefined {
    const next = this.#rota.shift();
    if (next === undefined) return undefined;
    const [address, queue] = next;
    const item = queue.shift();
    this.#size--;
    if (queue.size > 0) this.#rota.add(address, queue);
    return item;
  }

  remove(owner: ClientId | undefined, item: T): void {
    const address = flowOf(owner);
    const queue = this.#rota.get(address);
    if (!queue?.remove(owner?.connection, item)) return;
    this.#size--;
    if (queue.size === 0) this.#rota.delete(address);
  }

  /** Removes and returns the items that `picks` chooses. A long queue is searched by only some calls, so call it often. */
  sweep(picks: (item: T) => boolean): T[] {
    const taken: T[] = [];
    if (this.#size === 0 || (this.#maySweep += SWEPT_MAX) < this.#size) return taken;
    this.#maySweep = 0;
    this.#rota.prune((queue) => queue.extract(picks, taken) === 0);
    this.#size -= taken.length;
    return taken;
  }

  /** Records how many milliseconds of CPU time the owner's last item took. */
  charge(owner: ClientId | undefined, ms: number): void {
    this.#rota.charge(flowOf(owner), ms);
  }
}

function flowOf(client: ClientId | undefined): unknown {
  if (client?.lane !== undefined) return `${client.address} ${client.lane}`;
  return client?.address ?? client?.connection;
}
