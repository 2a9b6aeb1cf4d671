import { IntegerMap, idText } from '@muster/base';
import { unless } from '@muster/contract';
import type { EtcdClient } from '../../client/connect.ts';
import { errorText } from '../../process/failure.ts';
import { inParallel } from '../../process/parallel.ts';
import { pause } from '../../process/pause.ts';

/** The most concurrent renewals. */
const RENEWALS = 16;
const RENEWALS_PER_TTL = 3;
const ROUND_MS = 250;
/** The TTL of a lease that is granted only to replay the history of its keys. */
const STAND_IN_SECONDS = 10;

/** Times are those of `performance.now()`. */
type Lease = {
  /**
   * A `live` lease exists at the source. An `ended` one is left only at the destination, where its holder may renew it.
   * A `standIn` had ended before it was copied. A `revoked` one was revoked at the destination but not at the source.
   */
  state: 'live' | 'ended' | 'standIn' | 'revoked';
  ttlSeconds: number;
  dueAt: number;
  /** It had not expired at this revision of the source. */
  aliveAtRevision: number;
  /** It cannot expire at the source before this time. */
  sourceUntil: number;
  /** It cannot expire at the destination before this time. */
  targetUntil: number;
};

/** The source's leases under the same ids at the destination, kept alive there while they live at the source. */
export class ImportedLeases {
  /** Leases that were granted anew after they had expired at the destination. Their keys wait to be restored. */
  lost = new IntegerMap<bigint, true>();
  /** While this is true, a lease that the destination lacks is taken to have expired there. */
  isResuming = false;
  readonly #source: EtcdClient;
  readonly #target: EtcdClient;
  readonly #signal: AbortSignal;
  readonly #warn: (text: string) => void;
  readonly #known = new IntegerMap<bigint, Lease>();

  constructor(source: EtcdClient, target: EtcdClient, signal: AbortSignal, warn: (text: string) => void) {
    this.#source = source;
    this.#target = target;
    this.#signal = signal;
    this.#warn = warn;
  }

  get size(): number {
    return [...this.#known.values()].filter(({ state }) => state === 'live').length;
  }

  /** Returns undefined for a lease that neither cluster has, or that the import has not met. */
  getState(id: bigint): Lease['state'] | undefined {
    return this.#known.get(id)?.state;
  }

  /** Makes sure that a key can be attached to the lease, unless a client has revoked it at the destination. */
  async ensure(id: bigint): Promise<void> {
    if (id === 0n || this.#known.has(id) || (await this.refresh(id))) return;
    await this.#grant(id, STAND_IN_SECONDS);
    this.#known.set(id, newLease('standIn'));
  }

  /** Copies all leases, including those without keys. */
  async ensureAll(): Promise<void> {
    const { leases } = await this.#source.api.leaseLeases(this.#source.options(this.#signal));
    await this.#each([...leases], (id) => this.refresh(id));
  }

  /** Completes `lost`. A stall or an outage can end in the middle of a round of renewals, which then finds only some. */
  async findLost(): Promise<void> {
    const now = performance.now();
    const overdue = [...this.#known].filter(
      ([, lease]) => lease.state === 'live' && lease.targetUntil <= now,
    );
    await this.#each(
      overdue.map(([id]) => id),
      (id) => this.refresh(id),
    );
  }

  /**
   * Whether the source's deletion of a leased key at `revision` may be the expiry of a lease that the destination still
   * has. Its holder may have switched, so only the destination can tell when that lease ends.
   */
  async mayOutlive(id: bigint, revision: number): Promise<boolean> {
    if (id === 0n) return false;
    const isRuledOut = (lease: Lease) =>
      lease.state === 'standIn' || revision <= lease.aliveAtRevision || performance.now() < lease.sourceUntil;
    const known = this.#known.get(id);
    if (known && isRuledOut(known)) return false;
    const lease = known?.state === 'ended' ? known : await this.refresh(id);
    return lease?.state === 'ended' && !isRuledOut(lease);
  }

  /** Whether the destination may lack keys of this lease although no client has deleted them. */
  async mayHaveExpired(id: bigint): Promise<boolean> {
    if (id === 0n) return false;
    const lease = await this.refresh(id);
    return lease === undefined || lease.state === 'standIn' || this.lost.has(id);
  }

  /** Renews leases until the signal aborts. Calls `afterRound` whenever those that were due are done. */
  async keepAlive(afterRound: () => void): Promise<void> {
    const stop = this.#signal;
    let wasFailing = false;
    while (!stop.aborted) {
      const now = performance.now();
      const due = [...this.#known].filter(([, lease]) => lease.dueAt <= now).map(([id]) => id);
      let failure: unknown;
      await this.#each(due, async (id) => {
        if (!stop.aborted) await this.refresh(id).catch((error) => (failure = error));
      });
      if (stop.aborted) return;
      if (failure && !wasFailing)
        this.#warn(`leases cannot be renewed and may expire at the destination: ${errorText(failure)}`);
      wasFailing = failure !== undefined;
      afterRound();
      await pause(ROUND_MS, stop);
    }
  }

  /** Looks a lease up, and renews or grants it at the destination if the source has it. */
  async refresh(id: bigint): Promise<Lease | undefined> {
    const askedAt = performance.now();
    const at = await this.#source.api.leaseTimeToLive({ id }, this.#source.options(this.#signal));
    const isAtSource = at.grantedTtlSeconds > 0;
    const lease = this.#known.get(id) ?? newLease('live');
    if (at.ttlSeconds > 0) {
      lease.aliveAtRevision = at.header.revision ?? 0;
      lease.sourceUntil = askedAt + at.ttlSeconds * 1000;
    }
    if (isAtSource) {
      lease.ttlSeconds = at.grantedTtlSeconds;
      if (lease.state !== 'revoked') await this.#renew(id, lease);
    } else {
      const here = await this.#target.api.leaseTimeToLive({ id }, this.#target.options(this.#signal));
      if (here.grantedTtlSeconds <= 0) {
        this.#known.delete(id);
        return undefined;
      }
      lease.ttlSeconds = here.grantedTtlSeconds;
      if (lease.state !== 'standIn') lease.state = 'ended';
    }
    lease.dueAt = askedAt + (lease.ttlSeconds * 1000) / RENEWALS_PER_TTL;
    this.#known.set(id, lease);
    return lease;
  }

  async #renew(id: bigint, lease: Lease): Promise<void> {
    const { targetUntil } = lease;
    const sentAt = performance.now();
    const { ttlSeconds } = await this.#target.api.leaseKeepAlive({ id }, this.#target.options(this.#signal));
    if (ttlSeconds <= 0 && performance.now() < targetUntil) {
      lease.state = 'revoked';
      this.#warn(`conflict: lease ${idText(id)} was revoked at the destination only, and stays revoked`);
      return;
    }
    lease.state = 'live';
    if (ttlSeconds <= 0) {
      const isLost = this.isResuming || this.#known.has(id);
      // The grant may succeed although its call fails.
      if (isLost) this.lost.set(id, true);
      if (!(await this.#grant(id, lease.ttlSeconds))) return;
      // A restore that began meanwhile may have come before the keys were deleted.
      if (isLost) this.lost.set(id, true);
    }
    lease.targetUntil = sentAt + (ttlSeconds > 0 ? ttlSeconds : lease.ttlSeconds) * 1000;
    // The source may have granted the id again with a longer TTL than the destination's lease has.
    if (ttlSeconds > 0) lease.ttlSeconds = Math.min(lease.ttlSeconds, ttlSeconds);
  }

  /** Returns false if the destination has the lease already. */
  async #grant(id: bigint, ttlSeconds: number): Promise<boolean> {
    const granted = this.#target.api.leaseGrant({ id, ttlSeconds }, this.#target.options(this.#signal));
    return (await unless('LEASE_EXISTS', granted)) !== undefined;
  }

  #each(ids: bigint[], work: (id: bigint) => Promise<unknown>): Promise<void> {
    return inParallel(RENEWALS, async () => {
      for (let id = ids.pop(); id !== undefined; id = ids.pop()) await work(id);
    });
  }
}

function newLease(state: Lease['state']): Lease {
  const dueAt = performance.now() + STAND_IN_SECONDS * 1000;
  return { state, ttlSeconds: STAND_IN_SECONDS, dueAt, aliveAtRevision: 0, sourceUntil: 0, targetUntil: 0 };
}
