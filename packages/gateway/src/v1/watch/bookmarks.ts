/** Tells a socket's client which revision its subscriptions have reached, so that it can resume from there. */
import type { Clock, Timer } from '@muster/base';
import type { ServerFrame } from '@muster/contract';
import type { SocketSubscription } from './ws-subscription.ts';

/** How long a bookmark waits for all subscriptions to report their progress. */
const BOOKMARK_WAIT_MS = 1000;

export class Bookmarks {
  /** The highest revision that the socket has heard of. */
  newest = 0;

  readonly #clock: Clock;
  readonly #subscriptions: ReadonlyMap<string, SocketSubscription>;
  readonly #send: (frame: ServerFrame) => void;
  /** The subscriptions that the pending bookmark, if any, still waits for. */
  #awaited: Set<string> | undefined;
  #timer: Timer | undefined;
  /** Subscriptions for which the client has requested an individual bookmark. */
  readonly #asked = new Set<string>();

  /** The socket keeps `subscriptions` current. */
  constructor(
    clock: Clock,
    subscriptions: ReadonlyMap<string, SocketSubscription>,
    send: (frame: ServerFrame) => void,
  ) {
    this.#clock = clock;
    this.#subscriptions = subscriptions;
    this.#send = send;
  }

  /** Asks for the bookmark of one subscription. */
  askOne(id: string): void {
    const subscription = this.#subscriptions.get(id);
    if (!subscription) return;
    this.#asked.add(id);
    subscription.feed.requestProgress();
  }

  /** Asks for a bookmark of all subscriptions. Those that have reached `revision` need not ask the store for their progress. */
  askAll(revision = Number.POSITIVE_INFINITY): void {
    if (this.#awaited) return;
    const behind = [...this.#subscriptions.values()].filter(
      ({ feed }) => (feed.delivered ?? revision) < revision && !feed.lagging,
    );
    if (behind.length === 0) return this.#sendAll();

    this.#awaited = new Set(behind.map(({ id }) => id));
    this.#timer = this.#clock.schedule(BOOKMARK_WAIT_MS, () => this.#sendAll());
    for (const { feed } of behind) feed.requestProgress();
  }

  noteProgress(id: string, rev: number): void {
    this.newest = Math.max(this.newest, rev);
    if (this.#asked.delete(id)) this.#send({ t: 'bm', id, rev });
    this.stopAwaiting(id);
  }

  /** Lets the pending bookmark go without a further word from this subscription. */
  stopAwaiting(id: string): void {
    if (this.#awaited?.delete(id) && this.#awaited.size === 0) this.#sendAll();
  }

  /** Drops the request for the bookmark of a subscription that has ended. */
  forget(id: string): void {
    this.#asked.delete(id);
  }

  close(): void {
    if (this.#timer) this.#clock.cancel(this.#timer);
  }

  /** Sends one `bm` that holds for all subscriptions, and one for each that is ahead of the slowest. */
  #sendAll(): void {
    this.#awaited = undefined;
    if (this.#timer) this.#clock.cancel(this.#timer);
    this.#timer = undefined;
    const positions: { id: string; rev: number }[] = [];
    let slowest = Number.POSITIVE_INFINITY;
    for (const { id, feed, resumesFrom } of this.#subscriptions.values()) {
      const { delivered } = feed;
      if (delivered !== undefined) positions.push({ id, rev: delivered });
      slowest = Math.min(slowest, delivered ?? resumesFrom ?? slowest);
    }
    this.#send({ t: 'bm', rev: positions.length === 0 ? Math.min(slowest, this.newest) : slowest });
    for (const { id, rev } of positions) if (rev > slowest) this.#send({ t: 'bm', id, rev });
  }
}
