import type { Client } from '../client.ts';
import { LOCK_WATCHES_MAX } from '../core/limits.ts';
import type { Watch, WatchOptions, WatchSelector } from '../watch/kv-watch.ts';

type Watching = Pick<Client, 'watch' | 'close'>;

/**
 * Opens the watches of locks. A member limits the watches per socket, so locks that need many get extra sockets and
 * leave room for the application's watches.
 */
export class WatchPool {
  readonly #first: Pick<Client, 'watch'>;
  readonly #open: () => Watching;
  readonly #others = new Map<Watching, number>();
  #count = 0;

  constructor(first: Pick<Client, 'watch'>, open: () => Watching) {
    this.#first = first;
    this.#open = open;
  }

  /** Runs `follow` with a new watch, which counts against its socket until `follow` returns. */
  async during<T, R>(
    selector: WatchSelector,
    options: WatchOptions<T>,
    follow: (watch: Watch<T>) => Promise<R>,
  ): Promise<R> {
    if (this.#count < LOCK_WATCHES_MAX) {
      this.#count++;
      return follow(this.#first.watch(selector, options)).finally(() => this.#count--);
    }
    const [client = this.#open()] = [...this.#others].find(([, count]) => count < LOCK_WATCHES_MAX) ?? [];
    this.#add(client, 1);
    return follow(client.watch(selector, options)).finally(() => this.#add(client, -1));
  }

  async close(): Promise<void> {
    await Promise.all([...this.#others.keys()].map((client) => client.close()));
  }

  #add(client: Watching, more: number): void {
    const count = (this.#others.get(client) ?? 0) + more;
    this.#others.set(client, count);
    if (count > 0) return;
    this.#others.delete(client);
    void client.close();
  }
}
