import { getScheduler, MemoryBudget, type Scheduler, whileWanted } from '@muster/admission';
import { type Clock, type Log, orElse, type Prng, type Steps } from '@muster/base';
import { isScopedToken, KvError } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, KeyValue } from '@muster/kv';

export type StoreOptions = {
  readonly api: EtcdApi;
  readonly clock: Clock;
  /** The source of lease ids and other random choices. */
  readonly prng: Prng;
  readonly log: Log<'debug' | 'info' | 'warn'>;
  /** Bounds the memory held for clients. All parts of a server share one. The default is a new one. */
  readonly budget?: MemoryBudget;
};

/** Decoding a value of this size can take a millisecond. */
const LARGE_BYTES = 64 * 1024;
/** So can parsing a document of this size and writing it again, if it consists of very small parts. */
const COSTLY_DOCUMENT_BYTES = 1024;

/** A store, with the means to work for one of its clients without holding up the others. The registry and `/v1` build on it. */
export class StoreContext {
  readonly api: EtcdApi;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly log: StoreOptions['log'];
  readonly budget: MemoryBudget;
  readonly scheduler: Scheduler;

  constructor(options: StoreOptions) {
    this.api = options.api;
    this.clock = options.clock;
    this.prng = options.prng;
    this.log = options.log;
    this.budget = options.budget ?? new MemoryBudget();
    this.scheduler = getScheduler(options.clock);
  }

  /**
   * Call this before telling a client what the server knows of members or of other clients. It rejects for a scoped
   * token, unless authentication is off. Only the store knows that, so it is asked for something that no scope covers.
   */
  async refuseScopedToken(call: EtcdCallOptions): Promise<void> {
    if (isScopedToken(call.token))
      await this.api.memberList({ linearizable: false }, this.leaderlessCall(call));
  }

  /**
   * Runs `work`, which decodes a value that was read. Large values yield first, because reads that wait together also end
   * together. They count against the budget meanwhile. Throws TOO_MANY_REQUESTS if one finds no room.
   */
  decoding<T>(kv: KeyValue | undefined, call: EtcdCallOptions, work: () => T | Promise<T>): T | Promise<T> {
    const release = this.#reserveIfLarge(kv, call);
    return release ? this.scheduler.yield(call.caller).then(work).finally(release) : work();
  }

  /** Like `decoding`, for work that follows an `await` of the result. */
  yieldToDecode(kv: KeyValue | undefined, call: EtcdCallOptions): Promise<void> | undefined {
    const release = this.#reserveIfLarge(kv, call);
    if (release === undefined) return undefined;
    // The caller needs this very promise. Each one chained to it would let another waiter begin in the same slice.
    const resumed = this.scheduler.yield(call.caller);
    void resumed.then(release);
    return resumed;
  }

  /** Await this before decoding a previous value. The write cannot be refused any more, so without room it does not wait. */
  yieldAfterWrite(prev: KeyValue | undefined, call: EtcdCallOptions): Promise<void> | undefined {
    return orElse(() => this.yieldToDecode(prev, call), undefined);
  }

  /** Await this right before parsing an instance's document or override. It never refuses. */
  yieldToParse(kv: KeyValue | undefined, call: EtcdCallOptions): Promise<void> | undefined {
    if (kv === undefined || kv.value.length < COSTLY_DOCUMENT_BYTES) return undefined;
    return kv.value.length < LARGE_BYTES ? this.scheduler.yield(call.caller) : this.yieldAfterWrite(kv, call);
  }

  #reserveIfLarge(kv: KeyValue | undefined, { caller }: EtcdCallOptions): (() => void) | undefined {
    if (kv === undefined || kv.value.length < LARGE_BYTES) return undefined;
    const release = this.budget.reserve(caller, kv.value.length);
    if (release === undefined) throw new KvError('TOO_MANY_REQUESTS');
    return release;
  }

  /** Runs long work for a client in slices. It ends with CANCELED if the client leaves. */
  inSlices<T>({ caller }: EtcdCallOptions, steps: Steps<T>): T | Promise<T> {
    return this.scheduler.run(whileWanted(steps, caller), caller);
  }

  /** Options for a call that a member can answer even when it is cut off. */
  leaderlessCall({ requireLeader: _, ...call }: EtcdCallOptions): EtcdCallOptions {
    return call;
  }

  /** Options for a watch: it has no deadline, and ends when the member is cut off, since no events would arrive. */
  watchCall({ token, source, caller }: EtcdCallOptions): EtcdCallOptions {
    return {
      ...(caller && { caller: { connection: caller.connection, address: caller.address, aborted: false } }),
      requireLeader: 'lasting',
      ...(token === undefined ? {} : { token }),
      ...(source === undefined ? {} : { source }),
    };
  }
}
