import { assert } from '@muster/base';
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

type Client = ClientId | undefined;

/** Queues nest: a round-robin of addresses holds round-robins of connections, which hold FIFOs. */
interface Queue<T> {
  readonly size: number;
  push(client: Client, item: T): void;
  shift(): T | undefined;
  /** Returns whether the item was waiting. */
  remove(client: Client, item: T): boolean;
  /** Moves the items that `picks` chooses to `taken`, and returns that. */
  extract(picks: (item: T) => boolean, taken?: T[]): T[];
}

/** An array's own `shift` would move all items, once there are many thousands. */
class Fifo<T> implements Queue<T> {
  #items: (T | undefined)[] = [];
  #first = 0;

  get size(): number {
    return this.#items.length - this.#first;
  }

  push(_: Client, item: T): void {
    // Most connections have one item, and pushing to an empty array would make room for many.
    if (this.#items.length === 0) this.#items = [item];
    else this.#items.push(item);
  }

  shift(): T {
    assert(this.size > 0, 'an empty flow is still being served');
    const item = this.#items[this.#first] as T;
    this.#items[this.#first++] = undefined;
    if (this.#first > Math.max(this.size, GAP_MIN)) {
      this.#items.splice(0, this.#first);
      this.#first = 0;
    }
    return item;
  }

  remove(_: Client, item: T): boolean {
    const at = this.#items.indexOf(item, this.#first);
    if (at === this.#first) this.shift();
    else if (at >= 0) this.#items.splice(at, 1);
    return at >= 0;
  }

  extract(picks: (item: T) => boolean, taken: T[] = []): T[] {
    let end = this.#first;
    for (let at = end; at < this.#items.length; at++) {
      const item = this.#items[at] as T;
      if (picks(item)) taken.push(item);
      else this.#items[end++] = item;
    }
    this.#items.length = end;
    return taken;
  }
}

/** Serves its flows, which are addresses or connections, one after another. Each flow has a queue of its own. */
class RoundRobin<T> implements Queue<T> {
  size = 0;
  readonly #getFlow: (client: Client) => unknown;
  readonly #createQueue: () => Queue<T>;
  readonly #flows = new Map<unknown, Queue<T>>();
  /** Milliseconds by which a flow is ahead of others. */
  #ahead: Map<unknown, number> | undefined;

  constructor(getFlow: (client: Client) => unknown, createQueue: () => Queue<T>) {
    this.#getFlow = getFlow;
    this.#createQueue = createQueue;
  }

  push(client: Client, item: T): void {
    const flow = this.#getFlow(client);
    let queue = this.#flows.get(flow);
    if (queue === undefined) {
      queue = this.#createQueue();
      this.#flows.set(flow, queue);
    }
    queue.push(client, item);
    this.size++;
  }

  /** A flow that has used more than its share is skipped while others wait. */
  shift(): T | undefined {
    for (const [flow, queue] of this.#flows) {
      this.#flows.delete(flow);
      const ahead = this.#ahead?.get(flow) ?? 0;
      if (ahead > 0) this.#ahead?.set(flow, Math.max(0, ahead - MS_PER_ROUND));
      const isServed = ahead <= MS_PER_ROUND || this.#flows.size === 0;
      const item = isServed ? queue.shift() : undefined;
      if (queue.size > 0) this.#flows.set(flow, queue);
      if (!isServed) continue;
      this.size--;
      return item;
    }
    assert(this.size === 0, 'the queue counts an item that no flow has');
    return undefined;
  }

  remove(client: Client, item: T): boolean {
    const flow = this.#getFlow(client);
    const queue = this.#flows.get(flow);
    if (!queue?.remove(client, item)) return false;
    this.size--;
    if (queue.size === 0) this.#flows.delete(flow);
    return true;
  }

  extract(picks: (item: T) => boolean, taken: T[] = []): T[] {
    const before = taken.length;
    for (const [flow, queue] of this.#flows) {
      queue.extract(picks, taken);
      if (queue.size === 0) this.#flows.delete(flow);
    }
    this.size -= taken.length - before;
    return taken;
  }

  /** Records how many milliseconds of CPU time the client's last item took. */
  charge(client: Client, ms: number): void {
    const flow = this.#getFlow(client);
    this.#ahead ??= new Map();
    // Charges matter only while somebody is waiting.
    if (this.#flows.size === 0 || this.#ahead.size >= REMEMBERED_MAX) this.#ahead.clear();
    else this.#ahead.set(flow, (this.#ahead.get(flow) ?? 0) + Math.min(ms, CHARGE_MAX_MS));
  }
}

const byConnection = (client: Client): unknown => client?.connection;

const byAddress = (client: Client): unknown =>
  client?.workClass === undefined
    ? (client?.address ?? client?.connection)
    : `${client.address} ${client.workClass}`;

/** Serves addresses round-robin, and connections within each. An address with slow tasks is served less often. */
export class FairQueue<T> extends RoundRobin<T> {
  #maySweep = 0;

  constructor() {
    super(byAddress, () => new RoundRobin<T>(byConnection, () => new Fifo<T>()));
  }

  /** Like `extract`, but a long queue is searched by only some calls, so call it often. */
  sweep(picks: (item: T) => boolean): T[] {
    if (this.size === 0) return [];
    this.#maySweep += SWEPT_MAX;
    if (this.#maySweep < this.size) return [];
    this.#maySweep = 0;
    return this.extract(picks);
  }
}
