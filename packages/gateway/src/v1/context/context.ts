import {
  getClientAddress,
  getScheduler,
  LIMITS,
  Limiter,
  MemoryBudget,
  type Release,
  type Scheduler,
  whileWanted,
} from '@muster/admission';
import type { Clock, Log, Prng, Steps } from '@muster/base';
import { formatEpoch, isScopedToken, KvError, type MemberMetrics, permitted } from '@muster/contract';
import type {
  Caller,
  CallOptions,
  EtcdApi,
  KeyValue,
  ResponseHeader,
  StatusResult,
  WithHeader,
} from '@muster/kv';
import { Catalog, RegistryWriter, ServiceCache } from '@muster/registry';
import type { GatewayLimits } from '../../limits/gateway-limits.ts';
import type { RatePolicy } from '../../rate/rate-policy.ts';
import type { AskOthers } from '../observers/peer-observers.ts';

export type V1Deps = {
  readonly api: EtcdApi;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly limits: GatewayLimits;
  /** Bounds the memory held for clients. Share it with the other handlers; by default `/v1` creates its own. */
  readonly budget?: MemoryBudget;
  readonly log: Log<'debug' | 'info' | 'warn'>;
  /** Absent in a standalone gateway, which does not know the cluster's other gateways. */
  readonly askOthers?: AskOthers;
  /** Lets limits count all tokens of a user together. A standalone gateway cannot tell whose a token is. */
  readonly findUser?: (token: string) => string | undefined;
  /** Counts the renewals on sockets, which pass no middleware. */
  readonly rate?: Pick<RatePolicy, 'take'> | undefined;
  /** Reports whether a member is up. If it returns `undefined`, `probe` decides. */
  readonly memberHealth?: (memberId: bigint) => boolean | undefined;
  /** Whether anything answers at a member's client URL. Without a result, a GET of `/livez` decides. */
  readonly probe?: (clientUrl: string) => Promise<boolean | undefined>;
  /** Reads this member's own metrics. */
  readonly ownMetrics?: () => Promise<MemberMetrics>;
  /** Asks the member at these URLs, or rejects. A standalone gateway has this instead of `askOthers` and `ownMetrics`. */
  readonly inspect?: (
    clientUrls: readonly string[],
    call: CallOptions,
  ) => Promise<{ readonly status: WithHeader<StatusResult>; readonly metrics: MemberMetrics | undefined }>;
};

/** Decoding a value of this size can take a millisecond. */
const LARGE_BYTES = 64 * 1024;
/** So can parsing a document of this size and writing it again, if it consists of very small parts. */
const COSTLY_DOCUMENT_BYTES = 1024;

const UNKNOWN: ResponseHeader = { clusterId: -1n, memberId: 0n, raftTerm: 0 };

/** State and helpers that all `/v1` handlers share. */
export class V1Context {
  readonly api: EtcdApi;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly limits: GatewayLimits;
  readonly budget: MemoryBudget;
  readonly log: Log<'debug' | 'info' | 'warn'>;
  readonly catalog: Catalog;
  readonly services: ServiceCache;
  readonly registry: RegistryWriter;
  readonly scheduler: Scheduler;
  readonly renewalBatches: Limiter;
  readonly historyReads: Limiter;
  readonly #held = new Set<() => void>();
  readonly #streams: Limiter;
  #isStopping = false;
  #last = UNKNOWN;
  #epochText = '';

  constructor(deps: V1Deps) {
    this.api = deps.api;
    this.clock = deps.clock;
    this.catalog = new Catalog(deps, deps.limits);
    this.services = new ServiceCache(deps, this.catalog);
    this.registry = new RegistryWriter(this, this.catalog);
    this.scheduler = getScheduler(deps.clock);
    this.prng = deps.prng;
    this.limits = deps.limits;
    this.#streams = new Limiter({ ...LIMITS.streams, capacity: deps.limits.streams }, deps.clock);
    this.budget = deps.budget ?? new MemoryBudget();
    this.log = deps.log;
    this.renewalBatches = new Limiter(LIMITS.renewalBatches, deps.clock);
    this.historyReads = new Limiter(LIMITS.historyReads, deps.clock);
  }

  /** Returns the epoch of the store that produced `header`, and remembers it. */
  getEpoch(header: ResponseHeader): string {
    const { epoch, clusterId } = this.#last;
    if (header.clusterId !== clusterId || header.epoch !== epoch) {
      this.#epochText = formatEpoch(header);
      this.#last = header;
    }
    return this.#epochText;
  }

  /**
   * Returns the last epoch seen, or asks the store if there is none. It asks as the client of `call`, because a
   * stand-alone gateway may have no user of its own, and must not let that client pass its limits.
   */
  async epoch({ epoch: _, ...call }: CallOptions): Promise<string> {
    if (this.#last !== UNKNOWN) return this.#epochText;
    const asked = { ...this.leaderlessCall(call), internal: true };
    // Some versions of etcd tell their status to root only.
    const status = await permitted(this.api.status(asked));
    return this.getEpoch((status ?? (await this.api.memberList({ linearizable: false }, asked))).header);
  }

  /**
   * Call this before telling a client what the gateway knows of members or of other clients. It rejects for a scoped
   * token, unless authentication is off. Only the store knows that, so it is asked for something that no scope covers.
   */
  async refuseScopedToken(call: CallOptions): Promise<void> {
    if (isScopedToken(call.token))
      await this.api.memberList({ linearizable: false }, this.leaderlessCall(call));
  }

  /** Call this when the store may have been replaced. */
  forgetEpoch(): void {
    this.#last = UNKNOWN;
  }

  /** Finds the newest revision by a linearizable read of `key`, which the caller must be permitted to read. */
  async newest(key: Uint8Array, call: CallOptions): Promise<ResponseHeader> {
    return (await this.api.range({ key, keysOnly: true }, call)).header;
  }

  /**
   * Reads at a revision that the client may have seen on another member. If this member has not reached it, a
   * serializable read is repeated as a linearizable one, which waits for the member to catch up.
   */
  async readAt<T>(
    serializable: boolean,
    call: CallOptions,
    read: (serializable: boolean, call: CallOptions) => Promise<T>,
  ): Promise<T> {
    try {
      return await read(serializable, call);
    } catch (error) {
      if (!serializable || KvError.from(error).code !== 'FUTURE_REVISION') throw error;
    }
    return read(false, { ...call, requireLeader: 'lasting' });
  }

  /**
   * Runs `work`, which decodes a value that was read. Large values yield first, because reads that wait together also end
   * together. They count against the budget meanwhile. Throws TOO_MANY_REQUESTS if one finds no room.
   */
  decoding<T>(kv: KeyValue | undefined, call: CallOptions, work: () => T | Promise<T>): T | Promise<T> {
    const release = this.#reserveIfLarge(kv, call);
    return release ? this.scheduler.yield(call.caller).then(work).finally(release) : work();
  }

  /** Like `decoding`, for work that follows an `await` of the result. */
  yieldToDecode(kv: KeyValue | undefined, call: CallOptions): Promise<void> | undefined {
    const release = this.#reserveIfLarge(kv, call);
    if (release === undefined) return undefined;
    // The caller needs this very promise. Each one chained to it would let another waiter begin in the same slice.
    const resumed = this.scheduler.yield(call.caller);
    void resumed.then(release);
    return resumed;
  }

  /** Await this before decoding a previous value. The write cannot be refused any more, so without room it does not wait. */
  yieldAfterWrite(prev: KeyValue | undefined, call: CallOptions): Promise<void> | undefined {
    try {
      return this.yieldToDecode(prev, call);
    } catch {
      return undefined;
    }
  }

  /** Await this right before parsing an instance's document or override. It never refuses. */
  yieldToParse(kv: KeyValue | undefined, call: CallOptions): Promise<void> | undefined {
    if (kv === undefined || kv.value.length < COSTLY_DOCUMENT_BYTES) return undefined;
    return kv.value.length < LARGE_BYTES ? this.scheduler.yield(call.caller) : this.yieldAfterWrite(kv, call);
  }

  #reserveIfLarge(kv: KeyValue | undefined, { caller }: CallOptions): (() => void) | undefined {
    if (kv === undefined || kv.value.length < LARGE_BYTES) return undefined;
    const release = this.budget.reserve(caller, kv.value.length);
    if (release === undefined) throw new KvError('TOO_MANY_REQUESTS');
    return release;
  }

  /** Await this before a short piece of work. It waits only if the time slice is used up. */
  yieldIfBusy({ caller }: CallOptions): Promise<void> | undefined {
    return this.scheduler.shouldYield ? this.scheduler.yield(caller) : undefined;
  }

  /** Runs long work for a client in slices. It ends with CANCELED if the client leaves. */
  inSlices<T>({ caller }: CallOptions, steps: Steps<T>): T | Promise<T> {
    return this.scheduler.run(whileWanted(steps, caller), caller);
  }

  /** The number of open streams and long polls. */
  get streams(): number {
    return this.#streams.used;
  }

  /** Reserves a slot for a stream or long poll, or throws RATE_LIMITED. Returns an idempotent release function. */
  takeStream(call: CallOptions): Release {
    const release = this.#streams.tryAcquire(getClientAddress(call));
    if (release !== undefined) return release;
    const detail = `too many streams are open for this address or server (limit ${this.limits.streams})`;
    throw new KvError('RATE_LIMITED', { detail });
  }

  /** Registers `release` to be called by `releaseHeld`, or soon if that has run. Returns a function that unregisters it. */
  onRelease(release: () => void): () => void {
    this.#held.add(release);
    if (this.#isStopping) this.clock.defer(() => this.#held.has(release) && release());
    return () => this.#held.delete(release);
  }

  /** Answers all long polls as if they had timed out, also those that are yet to come. Called at shutdown. */
  releaseHeld(): void {
    this.#isStopping = true;
    for (const release of this.#held) release();
  }

  /** A member that is cut off from the cluster refuses calls with these options at once, instead of timing out. */
  callOptions(
    timeoutMs: number | undefined,
    token?: string,
    epoch?: string,
    source?: string,
    caller?: Caller,
  ): CallOptions {
    const bound = Math.min(timeoutMs ?? this.limits.deadlineMs, this.limits.deadlineMaxMs);
    const call: { -readonly [Name in keyof CallOptions]: CallOptions[Name] } = {
      timeoutMs: bound,
      requireLeader: 'lasting',
    };
    if (token !== undefined) call.token = token;
    if (epoch !== undefined) call.epoch = epoch;
    if (source !== undefined) call.source = source;
    if (caller !== undefined) call.caller = caller;
    return call;
  }

  /** Options for a call that a member can answer even when it is cut off. */
  leaderlessCall({ requireLeader: _, ...call }: CallOptions): CallOptions {
    return call;
  }

  /** Options for a watch: it has no deadline, and ends when the member is cut off, since no events would arrive. */
  watchCall({ token, source, caller }: CallOptions): CallOptions {
    return {
      ...(caller && { caller: { connection: caller.connection, address: caller.address, aborted: false } }),
      requireLeader: 'lasting',
      ...(token === undefined ? {} : { token }),
      ...(source === undefined ? {} : { source }),
    };
  }

  /** Options for a call that the gateway makes with its own permissions. */
  internalCall(): CallOptions {
    return { ...this.leaderlessCall(this.callOptions(undefined)), internal: true };
  }
}

export function getRevision(header: ResponseHeader): number {
  return header.revision ?? 0;
}
