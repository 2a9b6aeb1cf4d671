import { getClientAddress, LIMITS, Limiter, type Release } from '@muster/admission';
import type { Configs } from '@muster/configs';
import { formatEpoch, KvError, type MemberMetrics, permitted, unless } from '@muster/contract';
import type { Caller, EtcdCallOptions, ResponseHeader, StatusResult, WithHeader } from '@muster/kv';
import type { QueryPeers, Registry } from '@muster/registry';
import { StoreContext, type StoreOptions } from '@muster/store-access';
import type { Identities } from '../../identity/identities.ts';
import type { GatewayLimits } from '../../limits/gateway-limits.ts';
import type { RatePolicy } from '../../rate/rate-policy.ts';

export type V1Deps = StoreOptions & {
  /** It must be built on the same `api`. */
  readonly registry: Registry;
  /** It must be built on that registry. */
  readonly configs: Configs;
  readonly limits: GatewayLimits;
  /** Absent where neither certificates nor OIDC tokens log in. */
  readonly identities?: Identities;
  /** Resolves with the user of a token that the store checks itself, or with `undefined` if there are no users. */
  readonly identify?: (call: EtcdCallOptions) => Promise<string | undefined>;
  /** Asks the other members. A standalone gateway has `inspect` instead. */
  readonly queryPeers?: QueryPeers;
  /** Counts the renewals on sockets, which pass no middleware. */
  readonly rate?: Pick<RatePolicy, 'take'> | undefined;
  /** Reports whether a member is up. If it returns `undefined`, `probe` decides. */
  readonly memberHealth?: (memberId: bigint) => boolean | undefined;
  /** Whether anything answers at a member's client URL. Without a result, a GET of `/livez` decides. */
  readonly probe?: (clientUrl: string) => Promise<boolean | undefined>;
  /** Reads this member's own metrics. */
  readonly ownMetrics?: () => Promise<MemberMetrics>;
  /** Asks the member at these URLs, or rejects. A standalone gateway has this instead of `queryPeers` and `ownMetrics`. */
  readonly inspect?: (
    clientUrls: readonly string[],
    call: EtcdCallOptions,
  ) => Promise<{ readonly status: WithHeader<StatusResult>; readonly metrics: MemberMetrics | undefined }>;
};

const UNKNOWN: ResponseHeader = { clusterId: -1n, memberId: 0n, raftTerm: 0 };

/** State and helpers that all `/v1` handlers share. */
export class V1Context extends StoreContext {
  readonly registry: Registry;
  readonly configs: Configs;
  readonly limits: GatewayLimits;
  readonly renewalBatches: Limiter;
  readonly #held = new Set<() => void>();
  readonly #streams: Limiter;
  #isStopping = false;
  #last = UNKNOWN;
  #epochText = '';

  constructor(deps: V1Deps) {
    super(deps);
    this.registry = deps.registry;
    this.configs = deps.configs;
    this.limits = deps.limits;
    this.#streams = new Limiter({ ...LIMITS.streams, capacity: deps.limits.streams }, deps.clock);
    this.renewalBatches = new Limiter(LIMITS.renewalBatches, deps.clock);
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
  async epoch({ epoch: _, ...call }: EtcdCallOptions): Promise<string> {
    if (this.#last !== UNKNOWN) return this.#epochText;
    const asked = { ...this.leaderlessCall(call), internal: true };
    const header = await permitted(this.checkLogin(asked));
    return this.getEpoch(header ?? (await this.api.memberList({ linearizable: false }, asked)).header);
  }

  /**
   * Rejects unless the store accepts the login of `call`, and resolves with the store's position. `status` is the cheapest call that
   * tells both. etcd 3.6.0 to 3.6.11 deny it to valid logins but root's, and answer them an empty transaction.
   */
  async checkLogin(call: EtcdCallOptions): Promise<ResponseHeader> {
    const status = await unless('PERMISSION_DENIED', this.api.status(call));
    return (status ?? (await this.api.txn({ compare: [], success: [], failure: [] }, call))).header;
  }

  /** Call this when the store may have been replaced. */
  forgetEpoch(): void {
    this.#last = UNKNOWN;
  }

  /** Finds the newest revision by a linearizable read of `key`, which the caller must be permitted to read. */
  async newest(key: Uint8Array, call: EtcdCallOptions): Promise<ResponseHeader> {
    return (await this.api.range({ key, keysOnly: true }, call)).header;
  }

  /**
   * Reads at a revision that the client may have seen on another member. If this member has not reached it, a
   * serializable read is repeated as a linearizable one, which waits for the member to catch up.
   */
  async readAt<T>(
    serializable: boolean,
    call: EtcdCallOptions,
    read: (serializable: boolean, call: EtcdCallOptions) => Promise<T>,
  ): Promise<T> {
    try {
      return await read(serializable, call);
    } catch (error) {
      if (!serializable || KvError.from(error).code !== 'FUTURE_REVISION') throw error;
    }
    return read(false, { ...call, requireLeader: 'lasting' });
  }

  /** The number of open streams and long polls. */
  get streams(): number {
    return this.#streams.used;
  }

  /** Reserves a slot for a stream or long poll, or throws RATE_LIMITED. Returns an idempotent release function. */
  takeStream(call: EtcdCallOptions): Release {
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
  ): EtcdCallOptions {
    const bound = Math.min(timeoutMs ?? this.limits.deadlineMs, this.limits.deadlineMaxMs);
    const call: { -readonly [Name in keyof EtcdCallOptions]: EtcdCallOptions[Name] } = {
      timeoutMs: bound,
      requireLeader: 'lasting',
    };
    if (token !== undefined) call.token = token;
    if (epoch !== undefined) call.epoch = epoch;
    if (source !== undefined) call.source = source;
    if (caller !== undefined) call.caller = caller;
    return call;
  }

  /** Options for a call that the gateway makes with its own permissions. */
  internalCall(): EtcdCallOptions {
    return { ...this.leaderlessCall(this.callOptions(undefined)), internal: true };
  }
}

export function getRevision(header: ResponseHeader): number {
  return header.revision ?? 0;
}
