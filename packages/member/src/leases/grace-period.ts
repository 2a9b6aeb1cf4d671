import type { MemberState } from '../state/member-state.ts';

/** A lease's times in milliseconds. The lease does not expire before `graceUntilMs`, which `GracePeriod` sets. */
type Lease = {
  readonly id: bigint;
  readonly ttlMs: number;
  readonly expiresMs: number;
  graceUntilMs: number;
};

/** The last instances of a fleet return far apart, so they get this long beyond what their number asks for. */
const STRAGGLERS_MS = 10_000;
const GRACE_TTLS_MAX = 10;
/** One tick reads the keys of at most this many leases. */
const READ_AT_ONCE = 2048;
/** An instance's key is among the first keys of its lease, beside those of its health check. */
const FIRST_KEYS = { weight: 8, bytes: 512 };

/** A lease is overdue in the last third of its TTL, or in its last 5 s if that is less. */
export const getOverdueAtMs = ({ expiresMs, ttlMs }: Lease): number => expiresMs - Math.min(ttlMs / 3, 5000);

/**
 * Keeps an overdue instance `leaseGraceMs` longer for every other instance that is overdue with it, because many overdue instances
 * point to a fault of the registry. Other leases, such as those of locks, end on time (decision 0048).
 */
export class GracePeriod {
  readonly #member: MemberState;
  /** The overdue leases whose keys have not been read yet. */
  readonly #unread = new Set<Lease>();
  /** Each overdue instance has the largest number of others that were overdue with it, and the end of its grace period. */
  readonly #overdue = new Map<Lease, { mostOthers: number; endMs: number }>();

  constructor(member: MemberState) {
    this.#member = member;
  }

  /** Takes a lease that has become overdue. */
  add(lease: Lease): void {
    lease.graceUntilMs = lease.expiresMs;
    this.#unread.add(lease);
  }

  delete(lease: Lease): void {
    if (!this.#unread.delete(lease)) this.#overdue.delete(lease);
  }

  hasInstance({ id }: Lease): boolean {
    const { keys } = this.#member.machine.leases.keyBatch(id, FIRST_KEYS.weight, undefined, FIRST_KEYS.bytes);
    const { isInstanceKey } = this.#member.options;
    return keys.some((key) => isInstanceKey(String.fromCharCode(...key.subarray(0, FIRST_KEYS.bytes))));
  }

  tick(nowMs: number): void {
    let left = READ_AT_ONCE;
    for (const lease of this.#unread) {
      if (left-- === 0) break;
      this.#unread.delete(lease);
      if (this.hasInstance(lease)) this.#overdue.set(lease, { mostOthers: 0, endMs: lease.expiresMs });
    }
    const others = this.#overdue.size - 1;
    const graceMs = others * this.#member.limits.leaseGraceMs;
    for (const [lease, grace] of this.#overdue) {
      if (grace.endMs <= nowMs) this.#overdue.delete(lease);
      else if (others > grace.mostOthers) {
        grace.mostOthers = others;
        grace.endMs = lease.expiresMs + Math.min(graceMs, GRACE_TTLS_MAX * lease.ttlMs);
      } else grace.endMs = Math.min(grace.endMs, nowMs + graceMs + STRAGGLERS_MS);
      // The lessor is told only the part that no later tick takes back.
      lease.graceUntilMs = Math.min(grace.endMs, nowMs + STRAGGLERS_MS);
    }
  }
}
