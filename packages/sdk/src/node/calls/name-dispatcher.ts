import { Limiter } from '@muster/admission';
import { closedError, MusterError } from '../../core/errors.ts';
import { CACHE_FALLBACK_MS, NAMES_ALONE_MAX, TRACKED_SERVICES_MAX } from '../../core/limits.ts';
import { Dispatcher } from '../transport/undici.ts';
import type { Call } from './call.ts';
import { DispatcherCall } from './dispatcher-call.ts';
import { globalDispatch } from './global-dispatcher.ts';
import { keepErrorsFor } from './main-context.ts';
import { areSocketsMocked, dispatchPastMocks } from './mock-relay.ts';
import type { CallOptions, ServicePool } from './service-pool.ts';

/** Extracts `orders` from `http://orders.muster`. A port is ignored, because each instance has its own. */
export function serviceIn(origin: unknown): string | undefined {
  return /^https?:\/\/([^/:*]+)\.muster(?::\d+)?\/?$/i.exec(String(origin))?.[1];
}

type Named = {
  /** The sequence number of the last request to this service, for eviction. */
  lastCall: number;
  /** This is absent until the instances are known. */
  calls?: ServicePool;
  readonly opened: Promise<ServicePool>;
};

type NameDispatcherOptions = {
  /** Resolves when the instances are known. */
  readonly open: (service: string, signal: AbortSignal) => Promise<ServicePool>;
  /** Works like `open`, but uses the shared view of all services. */
  readonly openShared: (service: string, signal: AbortSignal) => Promise<ServicePool>;
  /** Returns why the registry is unreachable, if that is known. */
  readonly trouble: () => string;
  /** How long the first call to a service waits for its instances. */
  readonly timeoutMs: number;
};

/** Routes requests for `http://<service>.muster/…` to an instance, and all other requests to the global dispatcher. */
export class NameDispatcher extends Dispatcher {
  readonly #options: NameDispatcherOptions;
  readonly #others = globalDispatch();
  readonly #services = new Map<string, Named>();
  #calls = 0;
  /** Consecutive requests often share an origin, which is then parsed only once. */
  #last: { readonly origin: string; readonly name: string | undefined } = { origin: '', name: undefined };
  /** This becomes false if the user lacks permission to watch all services. */
  #maySeeAll = true;
  /** Without the shared view, a burst of new names is queued, so that it fits the subscriptions of a socket. */
  readonly #opening = new Limiter({ concurrency: NAMES_ALONE_MAX / 2 });
  #isEnded = false;

  constructor(options: NameDispatcherOptions) {
    super();
    this.#options = options;
  }

  override dispatch(options: CallOptions, handler: Dispatcher.DispatchHandler): boolean {
    const origin = String(options.origin);
    if (origin !== this.#last.origin) this.#last = { origin, name: serviceIn(origin) };
    const { name } = this.#last;
    if (name === undefined) return this.#others(options, handler);
    keepErrorsFor(handler);
    if (areSocketsMocked())
      return dispatchPastMocks(options, handler, (...real) => this.#call(name, ...real));
    return this.#call(name, options, handler);
  }

  #call(name: string, options: CallOptions, handler: Dispatcher.DispatchHandler): boolean {
    this.start(name, new DispatcherCall(options, handler));
    return true;
  }

  /** Starts a call as soon as the instances of the service are known. */
  start(name: string, call: Call): void {
    call.trace(name);
    const service = this.#services.get(name) ?? this.#open(name);
    service.lastCall = ++this.#calls;
    if (service.calls) service.calls.start(call);
    else {
      service.opened.then(
        (calls) => calls.start(call),
        (error) => call.fail(error),
      );
    }
  }

  /** Does nothing. Some libraries close any dispatcher that they are given, but this one lives as long as its client. */
  override close(): Promise<void>;
  override close(done: () => void): void;
  override close(done?: () => void): Promise<void> | void {
    return done ? queueMicrotask(done) : Promise.resolve();
  }

  /** Does nothing, like `close`. */
  override destroy(error?: Error | null): Promise<void>;
  override destroy(done: () => void): void;
  override destroy(error: Error | null, done: () => void): void;
  override destroy(first?: Error | null | (() => void), second?: () => void): Promise<void> | void {
    const done = typeof first === 'function' ? first : second;
    return done ? this.close(done) : this.close();
  }

  end(): void {
    this.#isEnded = true;
    this.forgetAll();
  }

  /** Stops following all services. The next request to one follows it again. */
  forgetAll(): void {
    for (const name of [...this.#services.keys()]) this.#forget(name);
  }

  #open(name: string): Named {
    this.#makeRoom(1);
    const opened = this.#isEnded ? Promise.reject(closedError('the client')) : this.#firstView(name);
    const service: Named = { lastCall: 0, opened };
    this.#services.set(name, service);
    opened.then(
      (calls) => {
        service.calls = calls;
      },
      () => {
        if (this.#services.get(name) === service) this.#services.delete(name);
      },
    );
    return service;
  }

  async #firstView(name: string): Promise<ServicePool> {
    // A view that starts from the `cacheFile` must get the time for that. Node's timers take 31 bits.
    const timeoutMs = Math.min(
      Math.max(Math.ceil(this.#options.timeoutMs), 2 * CACHE_FALLBACK_MS),
      2 ** 31 - 1,
    );
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      return await this.#findPool(name, signal);
    } catch (cause) {
      if (!signal.aborted) throw cause;
      const text = `the registry did not list the instances of ${name} within ${timeoutMs} ms`;
      throw new MusterError('DEADLINE', `${text}${this.#options.trouble()}`, { retryable: true, cause });
    }
  }

  async #findPool(name: string, signal: AbortSignal): Promise<ServicePool> {
    const { open, openShared } = this.#options;
    if (this.#maySeeAll && this.#services.size >= NAMES_ALONE_MAX) {
      try {
        return await openShared(name, signal);
      } catch (error) {
        if ((error as MusterError).code !== 'PERMISSION_DENIED') throw error;
        this.#maySeeAll = false;
        this.#makeRoom(0);
      }
    }
    return this.#maySeeAll ? open(name, signal) : this.#opening.run(undefined, () => open(name, signal));
  }

  /** Evicts the least recently used services. The bound matters because names may come from untrusted input, as in a proxy. */
  #makeRoom(wanted: number): void {
    const surplus = this.#services.size + wanted - (this.#maySeeAll ? TRACKED_SERVICES_MAX : NAMES_ALONE_MAX);
    if (surplus <= 0) return;
    const byAge = [...this.#services].sort(([, a], [, b]) => a.lastCall - b.lastCall);
    for (const [oldest] of byAge.slice(0, surplus)) this.#forget(oldest);
  }

  #forget(name: string): void {
    const service = this.#services.get(name);
    this.#services.delete(name);
    service?.opened.then((calls) => calls.close()).catch(() => {});
  }
}
