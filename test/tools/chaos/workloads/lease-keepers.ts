/** Leases with a key each: they must not expire early, and they must expire. */
import { type Prng, utf8 } from '@muster/base';
import type { EtcdApi } from '@muster/kv';
import { LeaseTerm } from '../../../suites/model/lease-term.ts';
import type { Report } from '../report.ts';
import { wait } from './pace.ts';

const CALL = { timeoutMs: 2_500 };
const POLL_MS = 150;
/** After the last fault: the longest TTL, one more for a change of leaders, and time to notice on a busy machine. */
const EXPIRY_BOUND_MS = 20_000;
const TTL_SECONDS = [2, 5] as const;

/** One lease of one client. Moments are of this process's monotonic clock. */
type TrackedLease = {
  readonly id: bigint;
  readonly key: Uint8Array;
  readonly name: string;
  readonly term: LeaseTerm;
};

export class LeaseKeepers {
  readonly #api: EtcdApi;
  readonly #prefix: string;
  readonly #prng: Prng;
  readonly #report: Report;
  readonly #workers: Promise<void>[];
  #next = 0;
  #running = true;
  #stoppedAt = Number.POSITIVE_INFINITY;

  constructor(options: {
    readonly api: EtcdApi;
    readonly prefix: string;
    readonly width: number;
    readonly prng: Prng;
    readonly report: Report;
  }) {
    this.#api = options.api;
    this.#prefix = options.prefix;
    this.#prng = options.prng;
    this.#report = options.report;
    this.#workers = Array.from({ length: options.width }, () => this.#work());
  }

  /** After the faults: waits until every lease has ended, or says which have not. */
  async stop(): Promise<void> {
    this.#running = false;
    this.#stoppedAt = performance.now();
    await Promise.all(this.#workers);
  }

  async #work(): Promise<void> {
    while (this.#running) {
      const lease = await this.#grant().catch(() => undefined);
      if (lease) await this.#live(lease);
      else await wait(POLL_MS);
    }
  }

  async #grant(): Promise<TrackedLease> {
    const seconds = this.#prng.int(...TTL_SECONDS);
    const id = (this.#prng.uint64() >> 1n) | 1n;
    const sentAt = performance.now();
    const granted = await this.#api.leaseGrant({ id, ttlSeconds: seconds }, CALL);
    const name = `${this.#prefix}${++this.#next}`;
    const term = new LeaseTerm(granted.ttlSeconds * 1000, sentAt);
    const lease: TrackedLease = { id, name, key: utf8(name), term };
    // Of a put whose fate is unknown the key may come later, or never: such a lease shows nothing.
    await this.#api.put({ key: lease.key, lease: id }, CALL);
    this.#report.count('leases granted');
    return lease;
  }

  async #live(lease: TrackedLease): Promise<void> {
    const renewals = this.#prng.int(0, 6);
    for (let i = 0; i < renewals && this.#running; i++) {
      await wait(lease.term.ttlMs / 4);
      if (await this.#isGone(lease)) return this.#ended(lease);
      if (!(await this.#renew(lease))) return this.#ended(lease);
    }
    if (this.#prng.chance(0.2)) return this.#revoke(lease);
    while (!(await this.#isGone(lease))) {
      const overdue = performance.now() - Math.max(this.#stoppedAt, lease.term.validUntil);
      if (overdue > EXPIRY_BOUND_MS) {
        this.#report.violated('lease', `${lease.name} is still there ${overdue.toFixed(0)} ms after its end`);
        return;
      }
      await wait(POLL_MS);
    }
    this.#ended(lease);
  }

  /** False when the store says that there is no such lease. */
  async #renew(lease: TrackedLease): Promise<boolean> {
    const valid = lease.term.validUntil;
    const sentAt = performance.now();
    try {
      const { ttlSeconds } = await this.#api.leaseKeepAlive({ id: lease.id }, CALL);
      if (ttlSeconds > 0) {
        lease.term.renewed(sentAt);
        this.#report.count('lease renewals');
        return true;
      }
      this.#check(lease, valid, 'a renewal found no lease');
      return false;
    } catch {
      this.#report.count('lease renewals unknown');
      return true;
    }
  }

  /** By a linearizable read of its key. */
  async #isGone(lease: TrackedLease): Promise<boolean> {
    const valid = lease.term.validUntil;
    try {
      const { kvs } = await this.#api.range({ key: lease.key }, CALL);
      if (kvs.length > 0) return false;
      this.#check(lease, valid, 'its key is gone');
      return true;
    } catch {
      return false;
    }
  }

  #check(lease: TrackedLease, valid: number, what: string): void {
    const early = valid - performance.now();
    if (early > 0)
      this.#report.violated('lease', `${lease.name} expired ${early.toFixed(0)} ms early: ${what}`);
  }

  async #revoke(lease: TrackedLease): Promise<void> {
    lease.term.release(performance.now());
    try {
      await this.#api.leaseRevoke({ id: lease.id }, CALL);
    } catch {
      return;
    }
    this.#report.count('leases revoked');
    const { kvs } = await this.#api.range({ key: lease.key }, CALL).catch(() => ({ kvs: [] }));
    if (kvs.length > 0) this.#report.violated('lease', `${lease.name} was revoked and its key is there`);
  }

  #ended(lease: TrackedLease): void {
    this.#report.count('leases expired');
    this.#report.peak('longest expiry after the due time, ms', performance.now() - lease.term.validUntil);
  }
}
