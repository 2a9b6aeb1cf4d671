import { mark, type Steps } from '@muster/base';
import { GrpcCode, KvError } from '@muster/contract';
import { checkUser, type EtcdCallOptions, type LeaseTable } from '@muster/kv';
import type { Calls } from './calls.ts';

/** One search collects up to this share of all leases, which spreads its cost over many grants. */
const FOUND_SHARE = 1 / 64;
/** A fruitless search is not repeated for this long, because it takes seconds when a million leases hold keys. */
const SEARCH_AGAIN_MS = 60_000;
/** One step visits this many leases, or looks up the keys of this many. Either takes 0.1 to 0.2 ms. */
const STEP_LEASES = 512;
const STEP_KEYS = 16;
/** Every result of `rankOf` is below this. */
const LAST_RANK = 32;

/**
 * Makes room for a new lease at `leasesMax` by revoking a lease without keys, the longest TTL first. Otherwise one
 * client that keeps granting leases would lock all others out. Leases in real use are short and get a key at once, and
 * short ones without keys soon expire anyway.
 */
export class LeaseEviction {
  readonly #calls: Calls;
  /** These leases held no key during the last search. They are revoked from the end. */
  #found: bigint[] = [];
  #search: Promise<boolean> | undefined;
  #waiting = 0;
  #searchAgainMs = 0;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  get isFull(): boolean {
    return this.#leases.size >= this.#calls.member.limits.leasesMax;
  }

  /** Resolves when there is room for one more lease; rejects when all hold keys. */
  async makeRoom(options: EtcdCallOptions): Promise<void> {
    await this.#calls.permit(options, checkUser);
    while (this.isFull) {
      const id = await this.#next();
      if (id === undefined) throw tooManyLeases(this.#leases.size);
      if (options.signal?.aborted) throw new KvError('CANCELED');
      try {
        await this.#calls.replicate(
          { type: 'leaseRevokeUnused', id },
          { ...options, internal: true },
          'leaseRevoke',
        );
        mark('member: unused-lease-ends-for-a-new-one');
        return;
      } catch (error) {
        // The lease has got a key meanwhile, or another member revoked it first.
        if (!OVERTAKEN.has(KvError.from(error).code)) throw error;
      }
    }
  }

  async #next(): Promise<bigint | undefined> {
    const { clock, scheduler } = this.#calls.member;
    for (let isLast = false; ;) {
      const id = await scheduler.run(this.#takeFound());
      if (id !== undefined || isLast || clock.nowMs() < this.#searchAgainMs) return id;
      isLast = await this.#searched();
    }
  }

  /** Resolves with whether the search found every unused lease. Concurrent callers share one search. */
  async #searched(): Promise<boolean> {
    if (this.#waiting >= this.#calls.member.limits.pendingMax) throw new KvError('TOO_MANY_REQUESTS');
    this.#waiting++;
    try {
      this.#search ??= this.#searchAll().finally(() => {
        this.#search = undefined;
      });
      return await this.#search;
    } finally {
      this.#waiting--;
    }
  }

  /** Returns the next candidate that still holds no key. */
  *#takeFound(): Steps<bigint | undefined> {
    for (let looked = 1; ; looked++) {
      const id = this.#found.pop();
      if (id === undefined || this.#leases.isUnused(id)) return id;
      if (looked % STEP_KEYS === 0) yield;
    }
  }

  async #searchAll(): Promise<boolean> {
    const { scheduler, limits, clock } = this.#calls.member;
    const countMax = Math.ceil(limits.leasesMax * FOUND_SHARE);
    this.#found = await scheduler.run(longestUnused(this.#leases, countMax));
    if (this.#found.length === 0) this.#searchAgainMs = clock.nowMs() + SEARCH_AGAIN_MS;
    return this.#found.length < countMax;
  }

  /** The table is looked up each time, because an installed snapshot replaces it. */
  get #leases(): LeaseTable {
    return this.#calls.member.machine.leases;
  }
}

const OVERTAKEN: ReadonlySet<string> = new Set(['CONFLICT', 'LEASE_NOT_FOUND']);

/**
 * Finds up to `countMax` leases without keys. The best candidate comes last: the longest TTL, and among similar ones
 * the oldest lease. The newest leases are the last choice, because their keys may be on the way.
 */
function* longestUnused(leases: LeaseTable, countMax: number): Steps<bigint[]> {
  const used = yield* leases.usedInSteps();
  const ranks: bigint[][] = Array.from({ length: LAST_RANK + 1 }, () => []);
  const count = leases.size;
  let looked = 0;
  for (const { id, ttlSeconds } of leases.all()) {
    const ids = ranks[looked < count - countMax ? rankOf(ttlSeconds) : LAST_RANK];
    if (ids !== undefined && ids.length < countMax && !used.has(id)) ids.push(id);
    if (++looked >= count) break;
    if (looked % STEP_LEASES === 0) yield;
  }
  return ranks.flat().slice(0, countMax).reverse();
}

/** Rank 0 holds the longest TTLs, and each further rank holds TTLs half as long. */
const rankOf = (ttlSeconds: number): number => Math.clz32(Math.ceil(ttlSeconds / 4));

function tooManyLeases(count: number): KvError {
  const detail = `${count} leases exist, which is the limit: revoke those that nobody needs (lease list, lease revoke)`;
  const remote = { code: GrpcCode.RESOURCE_EXHAUSTED, text: `etcdserver: too many requests: ${detail}` };
  return new KvError('TOO_MANY_REQUESTS', { detail, remote });
}
