import { type Clock, deferred, networkOf, type Owner, type Timer } from '@muster/base';
import { KvError } from '@muster/contract';

/** Other addresses wait this long for a read. It doubles with each further one, since the read may be slow for all. */
const PATIENCE_MS = 1000;

type Run = {
  next: Promise<unknown> | undefined;
  readonly over: Promise<void>;
  /** The network whose turns the read takes. */
  readonly network: string;
  readonly beganMs: number;
};

/** A read was refused because of what the client that it was charged to holds. */
class Refused extends Error {
  readonly payer: Owner;

  constructor(payer: Owner, cause: unknown) {
    super('a shared read was refused', { cause });
    this.payer = payer;
  }
}

/**
 * Merges identical concurrent reads. A caller that arrives during a read shares the next one, so its result is never
 * older than its request.
 */
export class SharedReads {
  readonly #clock: Clock;
  readonly #runs = new Map<string, Run>();
  readonly #waiting = new Map<string, Set<{ readonly client: Owner | undefined }>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * `name` must cover everything that the result depends on, including credentials. Rejects with DEADLINE after
   * `timeoutMs`, while the read continues for the other callers. Give `payer` if `read` charges a client's budget.
   */
  get<T>(name: string, timeoutMs: number, read: () => Promise<T>, payer?: Owner): Promise<T> {
    const deadlineMs = this.#clock.nowMs() + timeoutMs;
    const waiter = { client: payer };
    const waiting = this.#waiting.get(name) ?? new Set();
    this.#waiting.set(name, waiting.add(waiter));
    const own = () =>
      read().catch((error: unknown) => {
        if (payer && KvError.from(error).code === 'TOO_MANY_REQUESTS') throw new Refused(payer, error);
        throw error;
      });
    // One client's refusal must not be everybody's, so the others read again: first with their address, then alone.
    const orElse = (next: () => Promise<T>) => (error: unknown) => {
      if (!(error instanceof Refused)) throw error;
      if (error.payer.connection === payer?.connection || this.#clock.nowMs() >= deadlineMs)
        throw error.cause;
      return next();
    };
    const network = networkOf(payer?.address ?? '');
    const bypass = this.#bypass(name, network, own, payer);
    const result = Promise.race([this.#join(name, network, own), bypass.result])
      .finally(bypass.stop)
      .catch(orElse(() => this.#join(JSON.stringify({ name, address: payer?.address }), network, own)))
      .catch(orElse(read));
    return this.#inTime(result, timeoutMs).finally(() => {
      bypass.stop();
      waiting.delete(waiter);
      if (waiting.size === 0) this.#waiting.delete(name);
    });
  }

  /** Whether all who asked for `name` have left or timed out. */
  isAbandoned(name: string): boolean {
    for (const { client } of this.#waiting.get(name) ?? []) if (!client?.over) return false;
    return true;
  }

  /**
   * A read waits in the queues of the address that began it. So if it takes long, the callers from other addresses also
   * share a second read, and a third if that one takes long too. `result` is the first outcome of those.
   */
  #bypass<T>(name: string, network: string, read: () => Promise<T>, payer: Owner | undefined) {
    const { promise, resolve, reject } = deferred<T>();
    let timer: Timer | undefined;
    const look = (joined: string, patienceMs: number): void => {
      const run = this.#runs.get(joined);
      if (payer?.over) return;
      const heldMs = run && run.network !== network ? this.#clock.nowMs() - run.beganMs : 0;
      if (heldMs < patienceMs) {
        timer = this.#clock.schedule(patienceMs - heldMs, () => look(joined, patienceMs));
        return;
      }
      const further = JSON.stringify({ name, patienceMs });
      // A refusal of this read leaves the earlier ones to wait for.
      this.#join(further, network, read).then(resolve, (error) => error instanceof Refused || reject(error));
      look(further, 2 * patienceMs);
    };
    look(name, PATIENCE_MS);
    return { result: promise, stop: () => timer && this.#clock.cancel(timer) };
  }

  #join<T>(name: string, network: string, read: () => Promise<T>): Promise<T> {
    const run = this.#runs.get(name);
    if (run === undefined) return this.#start(name, network, read);
    run.next ??= run.over.then(() => this.#start(name, network, read));
    return run.next as Promise<T>;
  }

  #start<T>(name: string, network: string, read: () => Promise<T>): Promise<T> {
    const result = read();
    const ended = (): void => {
      if (run.next === undefined) this.#runs.delete(name);
    };
    const run: Run = {
      next: undefined,
      over: result.then(ended, ended),
      network,
      beganMs: this.#clock.nowMs(),
    };
    this.#runs.set(name, run);
    return result;
  }

  #inTime<T>(result: Promise<T>, timeoutMs: number): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.schedule(timeoutMs, () => reject(new KvError('DEADLINE')));
      result.then(resolve, reject).finally(() => this.#clock.cancel(timer));
    });
  }
}
