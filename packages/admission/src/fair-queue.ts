import type { ClientId } from './client-id.ts';

/** A flow skips one round for each such span of CPU time that it used. A small write takes about this long. */
const MS_PER_ROUND = 0.5;
/** The most that one task is charged, because the process may have been suspended while it ran. */
const CHARGE_MAX_MS = 100;
/** When this many flows have a charge on record, all charges are forgotten. */
const REMEMBERED_MAX = 10_000;
/** A FIFO moves its items to the front only when more slots than this are empty there. */
const GAP_MIN = 16;
/** On average, one call of `sweep` looks at no more items than this. */
const SWEPT_MAX = 500;

/** A round-robin of flows, which are addresses or connections. Each has one value. */
class RoundRobin<V> {
  readonly #flows = new Map<unknown, V>();
  /** Milliseconds by which a flow is ahead of others. */
  readonly #ahead = new Map<unknown, number>();

  get(flow: unknown): V | undefined {
    return this.#flows.get(flow);
  }

  /** Adds a flow at the back. */
  add(flow: unknown, value: V): void {
    this.#flows.set(flow, value);
  }

  delete(flow: unknown): void {
    this.#flows.delete(flow);
  }

  /** Removes the flows whose value `isDone` picks. */
  prune(isDone: (value: V) => boolean): void {
    for (const [flow, value] of this.#flows) if (isDone(value)) this.#flows.delete(flow);
  }

  /** Removes and returns the next flow. One that has used more than its share is skipped while others wait. */
  shift(): readonly [flow: unknown, value: V] | undefined {
    for (const [flow, value] of this.#flows) {
      this.#flows.delete(flow);
      const ahead = this.#ahead.get(flow) ?? 0;
      if (ahead <= MS_PER_ROUND || this.#flows.size === 0) {
        if (ahead > 0) this.#ahead.set(flow, Math.max(0, ahead - MS_PER_ROUND));
        return [flow, value];
      }
      this.#ahead.set(flow, ahead - MS_PER_ROUND);
      this.#flows.set(flow, value);
    }
    return undefined;
  }

  charge(flow: unknown, ms: number): void {
    // Charges matter only while somebody is waiting.
    if (this.#flows.size === 0 || this.#ahead.size >= REMEMBERED_MAX) this.#ahead.clear();
    else this.#ahead.set(flow, (this.#ahead.get(flow) ?? 0) + Math.min(ms, CHARGE_MAX_MS));
  }
}

/** One flow's items. An array's own `shift` would move all of them, once there are many thousands. */
class Fifo<T> {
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

  /** The FIFO must not be empty. */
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

  /** Returns whether the item was in the FIFO. */
  remove(item: T): boolean {
    const at = this.#items.indexOf(item, this.#first);
    if (at === this.#first) this.shift();
    else if (at >= 0) this.#items.splice(at, 1);
    return at >= 0;
  }
}

/** A queue that serves its flows round-robin. Each flow's items keep their order. */
class RoundRobinQueue<T> {
  readonly #flows = new RoundRobin<Fifo<T>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Items without a flow (`undefined`) count as one flow's. */
  push(flow: unknown, item: T): void {
    this.#size++;
    const own = this.#flows.get(flow);
    if (own === undefined) this.#flows.add(flow, new Fifo(item));
    else own.push(item);
  }

  /** The next flow's oldest item. */
  shift(): T | undefined {
    const next = this.#flows.shift();
    if (next === undefined) return undefined;
    const [flow, items] = next;
    const item = items.shift();
    this.#size--;
    if (items.length > 0) this.#flows.add(flow, items);
    return item;
  }

  /** Moves the items that `picks` chooses to `taken`, and returns how many are left. */
  extract(picks: (item: T) => boolean, taken: T[]): number {
    const before = taken.length;
    this.#flows.prune((fifo) => fifo.extract(picks, taken) === 0);
    return (this.#size -= taken.length - before);
  }

  /** Returns whether the item was waiting. */
  remove(flow: unknown, item: T): boolean {
    const items = this.#flows.get(flow);
    if (!items?.remove(item)) return false;
    this.#size--;
    if (items.length === 0) this.#flows.delete(flow);
    return true;
  }
}

/** Serves addresses round-robin, and connections within each. An address with slow tasks is served less often. */
export class FairQueue<T> {
  readonly #flows = new RoundRobin<RoundRobinQueue<T>>();
  #size = 0;
  #maySweep = 0;

  get size(): number {
    return this.#size;
  }

  push(client: ClientId | undefined, item: T): void {
    this.#size++;
    const address = flowOf(client);
    const known = this.#flows.get(address);
    const queue = known ?? new RoundRobinQueue<T>();
    if (known === undefined) this.#flows.add(address, queue);
    queue.push(client?.connection, item);
  }

  shift(): T | undefined {
    const next = this.#flows.shift();
    if (next === undefined) return undefined;
    const [address, queue] = next;
    const item = queue.shift();
    this.#size--;
    if (queue.size > 0) this.#flows.add(address, queue);
    return item;
  }

  /** Returns whether the item was waiting. */
  remove(client: ClientId | undefined, item: T): boolean {
    const address = flowOf(client);
    const queue = this.#flows.get(address);
    if (!queue?.remove(client?.connection, item)) return false;
    this.#size--;
    if (queue.size === 0) this.#flows.delete(address);
    return true;
  }

  /** Removes and returns the items that `picks` chooses. */
  extract(picks: (item: T) => boolean): T[] {
    const taken: T[] = [];
    this.#flows.prune((queue) => queue.extract(picks, taken) === 0);
    this.#size -= taken.length;
    return taken;
  }

  /** Like `extract`, but a long queue is searched by only some calls, so call it often. */
  sweep(picks: (item: T) => boolean): T[] {
    if (this.#size === 0 || (this.#maySweep += SWEPT_MAX) < this.#size) return [];
    this.#maySweep = 0;
    return this.extract(picks);
  }

  /** Records how many milliseconds of CPU time the client's last item took. */
  charge(client: ClientId | undefined, ms: number): void {
    this.#flows.charge(flowOf(client), ms);
  }
}

function flowOf(client: ClientId | undefined): unknown {
  if (client?.lane !== undefined) return `${client.address} ${client.lane}`;
  return client?.address ?? client?.connection;
}
