import { errorOf } from '../../core/errors.ts';
import { instanceIdentity } from '../../core/kv-shape.ts';
import { CACHE_PATIENCE_MS, CONFIG_RETRY_MS } from '../../core/limits.ts';
import { checkEvent } from '../../core/options.ts';
import { pause } from '../../core/pause.ts';
import type { Diff, DiscoverOptions, Instance, OwnView, Stale } from '../../core/service-view.ts';
import { Listeners, type Logger, type Off } from '../../core/status.ts';
import { nodeClock } from '../node-clock.ts';
import type { CacheFile, Saved } from './cache-file.ts';

export type Discover = (name: string, options: DiscoverOptions) => Promise<OwnView>;

/** Returns a `discover` that starts from the file if the registry does not list the instances soon. */
export function withCache(discover: Discover, cache: CacheFile, logger: Logger): Discover {
  /** While a view waits for the registry, further ones need not find that out again. */
  let waiting = 0;
  return async (name, { signal, ...filter }) => {
    const closed = new AbortController();
    const abort = () => closed.abort(signal?.reason);
    if (signal?.aborted) abort();
    signal?.addEventListener('abort', abort);
    const open = () => discover(name, { ...filter, signal: closed.signal });
    const live = open();
    const settled = new AbortController();
    const cached = pause(nodeClock, waiting > 0 ? 0 : CACHE_PATIENCE_MS, settled.signal).then(() =>
      settled.signal.aborted ? undefined : cache.load(name, filter),
    );
    const first = await Promise.race([live, cached.then<Saved | OwnView>((saved) => saved ?? live)]).finally(
      () => {
        settled.abort(0);
        signal?.removeEventListener('abort', abort);
      },
    );
    if (!('savedAt' in first)) return first;
    const view = new CachedView(first, cache.path, filter.status !== undefined, closed);
    const saved = new Date(first.savedAt).toISOString();
    logger.warn(
      `Muster: the registry has not listed ${name} yet, so the instances saved at ${saved} in ${cache.path} are used`,
    );
    waiting++;
    void view.follow(live, open, logger).finally(() => waiting--);
    return view;
  };
}

/** Shows saved instances as a stale view until the live view has loaded, and is that view from then on. */
class CachedView implements OwnView {
  readonly #closed: AbortController;
  readonly #changes = new Listeners<Diff>();
  readonly #staleness = new Listeners<Stale>();
  #shown: Pick<OwnView, 'instances' | 'all' | 'stale' | 'revision' | 'epoch'>;
  #live: OwnView | undefined;
  /** The suspects among the saved instances. The file is the only reason to call them, as it is for the others. */
  readonly #expired: ReadonlySet<string>;

  constructor(
    { savedAt, epoch, revision, instances }: Saved,
    path: string,
    anyStatus: boolean,
    closed: AbortController,
  ) {
    const all = instances.map(({ suspect: _, ...instance }) => instance);
    const stale = { since: new Date(savedAt), cause: `the instances are those saved in ${path}` };
    this.#shown = {
      all,
      instances: all.filter(({ status }) => anyStatus || status === 'up'),
      stale,
      revision,
      epoch,
    };
    this.#expired = new Set(instances.filter(({ suspect }) => suspect).map(instanceIdentity));
    this.#closed = closed;
  }

  get instances(): readonly Instance[] {
    return this.#shown.instances;
  }

  get all(): readonly Instance[] {
    return this.#shown.all;
  }

  get stale(): Stale {
    return this.#shown.stale;
  }

  get revision(): number {
    return this.#shown.revision;
  }

  get epoch(): string {
    return this.#shown.epoch;
  }

  on(event: 'change', listener: (diff: Diff) => void): Off;
  on(event: 'stale', listener: (stale: Stale) => void): Off;
  on(event: 'change' | 'stale', listener: (value: never) => void): Off {
    checkEvent('a view', event, 'change', 'stale');
    return (event === 'change' ? this.#changes : this.#staleness).add(listener as (value: unknown) => void);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#live?.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Resolves when the live view has taken over, or either was closed. A refusal may be mended, so it is retried. */
  async follow(first: Promise<OwnView>, open: () => Promise<OwnView>, logger: Logger): Promise<void> {
    const { signal } = this.#closed;
    for (let opening = first; ; opening = open()) {
      try {
        const live = await opening;
        return await (signal.aborted ? live.close() : this.#switchTo(live));
      } catch (thrown) {
        const { code, message } = errorOf(thrown);
        if (signal.aborted || code === 'CLOSED') return;
        if (opening === first)
          logger.warn(`Muster: the saved instances stay in use, because the registry refuses: ${message}`);
        await new Promise((resolve) => setTimeout(resolve, CONFIG_RETRY_MS).unref());
      }
    }
  }

  #switchTo(live: OwnView): void {
    const { all, epoch, revision } = this.#shown;
    // A store that was wiped or restored does not know the instances, and has not removed them.
    const isSameStore = live.epoch === epoch && live.revision >= revision;
    const gone = new Map(all.map((instance) => [instanceIdentity(instance), instance]));
    const added: Instance[] = [];
    const changed: Diff['changed'][number][] = [];
    for (const after of live.all) {
      const before = gone.get(instanceIdentity(after));
      gone.delete(instanceIdentity(after));
      if (!before) added.push(after);
      else if (!isSameStore || before.modRevision !== after.modRevision) changed.push({ before, after });
    }
    const removed = [...gone].map(([identity, instance]) => {
      const reason = isSameStore && !this.#expired.has(identity) ? 'deregistered' : 'expired';
      return { instance, reason } as const;
    });
    this.#shown = this.#live = live;
    live.on('change', (diff) => this.#changes.emit(diff));
    live.on('stale', (stale) => this.#staleness.emit(stale));
    if (added.length + changed.length + removed.length > 0)
      this.#changes.emit({ added, changed, removed, revision: live.revision });
    this.#staleness.emit(live.stale);
  }
}
