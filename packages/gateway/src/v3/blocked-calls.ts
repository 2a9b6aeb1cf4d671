import { getClientAddress, LIMITS, Limiter } from '@muster/admission';
import { type Clock, onAbort } from '@muster/base';
import { KvError } from '@muster/contract';
import { tooManyRequests, transportClosing } from '@muster/etcd';
import type { EtcdCallOptions } from '@muster/kv';

/** Tracks lock and campaign calls. They are aborted when the client leaves, the deadline passes or the server stops. */
export class BlockedCalls {
  readonly #clock: Clock;
  readonly #limiter: Limiter;
  readonly #running = new Set<AbortController>();
  #draining = false;

  /** `max` limits the number of concurrent calls. */
  constructor(clock: Clock, max: number) {
    this.#clock = clock;
    this.#limiter = new Limiter({ ...LIMITS.streams, capacity: max }, clock);
  }

  /** Runs `call` with a signal that fires in each of those cases. */
  async run<T>(options: EtcdCallOptions, call: (options: EtcdCallOptions) => Promise<T>): Promise<T> {
    if (this.#draining) throw transportClosing();
    const release = this.#limiter.tryAcquire(getClientAddress(options));
    if (release === undefined) throw tooManyRequests();
    const own = new AbortController();
    const stopListening = onAbort(options.signal, () => own.abort());
    const timer =
      options.timeoutMs === undefined
        ? undefined
        : this.#clock.schedule(options.timeoutMs, () => own.abort(new KvError('DEADLINE')));
    this.#running.add(own);
    try {
      return await call({ ...options, signal: own.signal });
    } catch (error) {
      throw this.#draining && own.signal.aborted ? transportClosing() : error;
    } finally {
      this.#running.delete(own);
      release();
      if (timer !== undefined) this.#clock.cancel(timer);
      stopListening();
    }
  }

  drain(): void {
    this.#draining = true;
    for (const call of this.#running) call.abort();
  }
}
