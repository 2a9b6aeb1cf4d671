import { mark, type Steps } from '@muster/base';
import { GrpcCode, KvError } from '@muster/contract';
import { type CallOptions, checkUser, type LeaseTable } from '@muster/kv';
import type { Calls } from './calls.ts';

/** One search finds this part of all leases, so that it is paid for by very many grants. */
const FOUND_SHARE = 1 / 64;
/** The next search after one that found nothing: where a million leases hold keys it takes seconds. */
const SEARCH_AGAIN_MS = 60_000;
/** Leases that one step looks at, and those whose keys it looks for: a tenth of a millisecond or two. */
const STEP_LEASES = 512;
const STEP_KEYS = 16;
/** `rankOf` is below it. */
const LAST_RANK = 32;
/** The first version of the peer protocol whose members know the command `leaseRevokeUnused`. */
const REVOKE_UNUSED_SINCE = 3;

/**
 * Makes room for new leases when as many are granted as members hold: a lease ends that holds no key, of those the longest
 * first. Whoever grants leases without end would keep everybody else from it otherwise. What clients work with is short and
 * has its key at once; short ones without keys end by themselves.
 */
export class LeaseEviction {
  readonly #calls: Calls;
  /** Leases that held no key when they were looked for; the next one to end is the last. */
  #found: bigint[] = [];
  #search: Promise<boolean> | undefined;
  #waiting = 0;
  #searchAgainMs = 0;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** During a rolling upgrade an older member may be connected, and it would exit on a command that it does not know. */
  get isSupported(): boolean {
    return this.#calls.member.options.transport.oldestProtocol() >= REVOKE_UNUSED_SINCE;
  }

  get isFull(): boolean {
    return this.#leases.size >= this.#calls.member.limits.leasesMax;
  }

  /** Resolves when there is room for one more lease; rejects when all hold keys. */
  async makeRoom(options: CallOptions): Promise<void> {
    await this.#calls.permit(options, checkUser);
    while (this.isFull) {
      const id = this.isSupported ? await this.#next() : undefined;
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
        // It has a key since, or another member was first.
        if (!OVERTAKEN.has(KvError.from(error).code)) throw error;
      }
    }
  }

  async #next(): Promise<bigint | undefined> {
    const { clock } = this.#calls.member;
    for (let isLast = false; ; ) {
      const id = await this.#takeFound();
      if (id !== undefined || isLast || clock.nowMs() < this.#searchAgainMs) return id;
      isLast = await this.#searched();
    }
  }

  /** Resolves with whether a search has found all that there are. Those who ask meanwhile share it. */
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

  /** One that still holds no key. */
  #takeFound(): bigint | undefined | Promise<bigint | undefined> {
    return this.#calls.member.slices.run(this.#stillUnused());
  }

  *#stillUnused(): Steps<bigint | undefined> {
    for (let looked = 1; ; looked++) {
      const id = this.#found.pop();
      if (id === undefined || this.#leases.isUnused(id)) return id;
      if (looked % STEP_KEYS === 0) yield;
    }
  }

  async #searchAll(): Promise<boolean> {
    const { slices, limits, clock } = this.#calls.member;
    const countMax = Math.ceil(limits.leasesMax * FOUND_SHARE);
    this.#found = await slices.run(longestUnused(this.#leases, countMax));
    if (this.#found.length === 0) this.#searchAgainMs = clock.nowMs() + SEARCH_AGAIN_MS;
    return this.#found.length < countMax;
  }

  /** Of the state in force: an installed snapshot brings another table. */
  get #leases(): LeaseTable {
    return this.#calls.member.machine.leases;
  }
}

const OVERTAKEN: ReadonlySet<string> = new Set(['CONFLICT', 'LEASE_NOT_FOUND']);

/**
 * So many leases that hold no key, the longest at the end, and of those about as long the oldest. The youngest of all are
 * the last choice: their keys may be on their way.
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

/** 0 for the longest; each rank is for half the time of the one before. */
const rankOf = (ttlSeconds: number): number => Math.clz32(Math.ceil(ttlSeconds / 4));

function tooManyLeases(count: number): KvError {
  const detail = `${count} leases are granted, and no more are taken: revoke those that nobody needs (lease list, lease revoke)`;
  const remote = { code: GrpcCode.RESOURCE_EXHAUSTED, text: `etcdserver: too many requests: ${detail}` };
  return new KvError('TOO_MANY_REQUESTS', { detail, remote });
}
