import type { MemberState } from '../state/member-state.ts';
import { PrefixQueue } from './prefix-queue.ts';

/** Keys are queued fairly by this many of their first bytes. */
const NAME_BYTES = 256;
/** One iteration of the main loop sorts at most this many leases, and takes at most this many from each class. */
const LEASES_AT_ONCE = 2048;
/** The revokes of one class take at most this share of the limit on pending writes. */
const PENDING_SHARE = 0.1;

/** `granter` is the name of the user who granted the lease, or empty if this leader does not know it. */
type Expired = { readonly id: bigint; readonly granter: string };

type Revoker<T> = {
  /** Whether the lease still has to be revoked. */
  isDue(lease: T): boolean;
  /** Proposes the revoke. `done` is told whether it has to be proposed again. */
  revoke(lease: T, done: (again: boolean) => void): void;
};

/** The leases of one class. The next is revoked while there is room, which each revoke in flight uses by its weight. */
type LeaseClass<T> = { readonly waiting: PrefixQueue<T>; room: number };

const createClass = <T>(room: number): LeaseClass<T> => ({ waiting: new PrefixQueue(), room });

/**
 * Decides in which order expired leases are revoked, so that nobody's leases keep another's alive. Leases without keys,
 * with few keys, and with many or long keys each have their own room in the log, which is refilled as fast as revokes
 * are applied. Leases with keys are served round-robin by their first key: permissions confine a user to prefixes, and
 * every leader knows the keys, whereas only the leader of the time knows who granted a lease.
 */
export class RevokeQueue<T extends Expired> {
  readonly #member: MemberState;
  readonly #revoker: Revoker<T>;
  /** Nobody has looked yet whether these leases have keys. */
  readonly #unsorted = new PrefixQueue<T>();
  readonly #keyless: LeaseClass<T>;
  readonly #light: LeaseClass<T>;
  readonly #slow = createClass<T>(1);
  /** Failed revokes keep their room until `retry`, or a lasting refusal would keep the main loop busy. */
  #failed: (() => void)[] = [];

  constructor(member: MemberState, revoker: Revoker<T>) {
    this.#member = member;
    this.#revoker = revoker;
    const { leaseExpiryWeightMax, pendingMax } = member.limits;
    const room = Math.min(leaseExpiryWeightMax, Math.ceil(pendingMax * PENDING_SHARE));
    this.#keyless = createClass(room);
    this.#light = createClass(room);
  }

  add(lease: T): void {
    this.#unsorted.push(this.#originOf(lease), lease);
  }

  retry(): void {
    for (const again of this.#failed.splice(0)) again();
  }

  /** Proposes the revokes that there is room for, and wakes the main loop if it leaves work for later. */
  release(): void {
    this.#drain(
      this.#unsorted,
      () => true,
      (lease) => this.#sort(lease, this.#light),
    );
    for (const leaseClass of [this.#light, this.#keyless, this.#slow]) {
      this.#drain(
        leaseClass.waiting,
        () => leaseClass.room > 0,
        (lease) => this.#revoke(lease, leaseClass),
      );
    }
  }

  #drain(queue: PrefixQueue<T>, hasRoom: () => boolean, handle: (lease: T) => void): void {
    if (queue.isEmpty) return;
    const { clock, limits } = this.#member;
    const endMs = clock.nowMs() + limits.applySliceMs;
    for (let taken = 0; !queue.isEmpty && hasRoom(); taken++) {
      if (taken === LEASES_AT_ONCE || (taken > 0 && clock.nowMs() >= endMs)) return this.#member.wake();
      const lease = queue.shift() as T;
      if (this.#revoker.isDue(lease)) handle(lease);
    }
  }

  /** Queues a lease in `leaseClass` if it has keys, and otherwise with those that have none. */
  #sort(lease: T, leaseClass: LeaseClass<T>): void {
    const [key] = this.#member.machine.leases.keyBatch(lease.id, 1, undefined, NAME_BYTES).keys;
    if (key === undefined) this.#keyless.waiting.push(this.#originOf(lease), lease);
    else leaseClass.waiting.push(String.fromCharCode(...key.subarray(0, NAME_BYTES)), lease);
  }

  /** The lease is weighed only now, because keys can be attached to it while it waits. */
  #revoke(lease: T, leaseClass: LeaseClass<T>): void {
    const weight = leaseClass === this.#slow ? 1 : this.#member.machine.weighReads([{ lease: lease.id }]);
    if (!Number.isFinite(weight)) return this.#sort(lease, this.#slow);
    leaseClass.room -= weight;
    this.#revoker.revoke(lease, (again) => {
      if (!again) {
        leaseClass.room += weight;
        if (!leaseClass.waiting.isEmpty) this.#member.wake();
        return;
      }
      this.#failed.push(() => {
        leaseClass.room += weight;
        this.add(lease);
      });
    });
  }

  /**
   * Names a lease by its granter and the magnitude of its TTL. Very many leases can expire at one moment only if they
   * were granted over a long time, so short leases pass them even if the granters are unknown.
   */
  #originOf({ id, granter }: T): string {
    const ttlSeconds = this.#member.machine.leases.get(id)?.ttlSeconds ?? 0;
    return `${granter}\0${String.fromCharCode(Math.clz32(ttlSeconds))}`;
  }
}
