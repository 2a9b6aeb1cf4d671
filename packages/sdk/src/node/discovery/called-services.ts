import { Limiter } from '@muster/admission';
import type { ServiceCall, ServicePool } from '@muster/calls';
import { splitClusterName } from '@muster/services';
import { closedError, MusterError } from '../../core/errors.ts';
import { CACHE_FALLBACK_MS, NAMES_ALONE_MAX, TRACKED_SERVICES_MAX } from '../../core/limits.ts';
import type { ViewManager } from './view-manager.ts';

type CalledService = {
  /** The sequence number of the last request to this service, for eviction. */
  lastCall: number;
  /** This is absent until the instances are known. */
  pool?: ServicePool;
  readonly opened: Promise<ServicePool>;
};

/** Follows the services that are called by name, from the first call to each. */
export class CalledServices {
  readonly #views: ViewManager;
  readonly #timeoutMs: number;
  readonly #describeTrouble: () => string;
  readonly #services = new Map<string, CalledService>();
  /** The pools that get their instances from the view of all services. */
  readonly #sharing = new WeakSet<ServicePool>();
  #calls = 0;
  /** This becomes false if the user lacks permission to watch all services. */
  #maySeeAll = true;
  /** Without the shared view, a burst of new names is queued, so that it fits the subscriptions of a socket. */
  readonly #opening = new Limiter({ concurrency: NAMES_ALONE_MAX / 2 });
  #isEnded = false;

  /** The first call to a service waits `timeoutMs` for its instances. `describeTrouble` then says why the registry is unreachable. */
  constructor(views: ViewManager, timeoutMs: number, describeTrouble: () => string) {
    this.#views = views;
    this.#timeoutMs = timeoutMs;
    this.#describeTrouble = describeTrouble;
  }

  /** Starts a call as soon as the instances of the service are known. */
  start(name: string, call: ServiceCall): void {
    // A caller that may no longer see all services may still see this one.
    const known = this.#services.get(name)?.pool;
    if (known?.refusal && this.#sharing.has(known)) this.forget(name);

    const service = this.#services.get(name) ?? this.#open(name);
    service.lastCall = ++this.#calls;
    if (service.pool) service.pool.start(call);
    else {
      call.prepareToWait();
      service.opened.then(
        (pool) => pool.start(call),
        (error) => call.fail(error),
      );
    }
  }

  /** Follows a service ahead of its first call. It rejects as that call would if the instances stay unknown. */
  follow(name: string): Promise<ServicePool> {
    return (this.#services.get(name) ?? this.#open(name)).opened;
  }

  end(): void {
    this.#isEnded = true;
    this.forgetAll();
  }

  /** Stops following all services. The next request to one follows it again. */
  forgetAll(): void {
    for (const name of [...this.#services.keys()]) this.forget(name);
  }

  #open(name: string): CalledService {
    this.#makeRoom(1);
    const opened = this.#isEnded ? Promise.reject(closedError('the client')) : this.#openInTime(name);
    const service: CalledService = { lastCall: 0, opened };
    this.#services.set(name, service);
    opened.then(
      (pool) => {
        service.pool = pool;
      },
      () => {
        if (this.#services.get(name) === service) this.#services.delete(name);
      },
    );
    return service;
  }

  async #openInTime(name: string): Promise<ServicePool> {
    // A view that starts from the `cacheFile` must get the time for that. Node's timers take 31 bits.
    const timeoutMs = Math.min(Math.max(Math.ceil(this.#timeoutMs), 2 * CACHE_FALLBACK_MS), 2 ** 31 - 1);
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      return await this.#findPool(name, signal);
    } catch (cause) {
      if (!signal.aborted) throw cause;
      const text = `the registry did not list the instances of ${name} within ${timeoutMs} ms`;
      throw new MusterError('DEADLINE', `${text}${this.#describeTrouble()}`, { retryable: true, cause });
    }
  }

  async #findPool(name: string, signal: AbortSignal): Promise<ServicePool> {
    const { service, ...filter } = splitClusterName(name);
    const open = async () => (await this.#views.open(service, { ...filter, signal, calls: true })).pool;
    if (this.#maySeeAll && this.#services.size >= NAMES_ALONE_MAX) {
      try {
        const pool = await this.#views.openShared(service, filter, signal);
        this.#sharing.add(pool);
        return pool;
      } catch (error) {
        if ((error as MusterError).code !== 'PERMISSION_DENIED') throw error;
        this.#maySeeAll = false;
        this.#makeRoom(0);
      }
    }
    return this.#maySeeAll ? open() : this.#opening.run(undefined, open);
  }

  /** Evicts the least recently used services. The bound matters because names may come from untrusted input, as in a proxy. */
  #makeRoom(wanted: number): void {
    const surplus = this.#services.size + wanted - (this.#maySeeAll ? TRACKED_SERVICES_MAX : NAMES_ALONE_MAX);
    if (surplus <= 0) return;
    const byAge = [...this.#services].sort(([, a], [, b]) => a.lastCall - b.lastCall);
    for (const [oldest] of byAge.slice(0, surplus)) this.forget(oldest);
  }

  /** Ends the connections to a service that would not end by themselves. */
  drain(name: string): void {
    this.#services
      .get(name)
      ?.opened.then((pool) => pool.drains.drainAll())
      .catch(() => {});
  }

  forget(name: string): void {
    const service = this.#services.get(name);
    this.#services.delete(name);
    service?.opened.then((pool) => pool.close()).catch(() => {});
  }
}
