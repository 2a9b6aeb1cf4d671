import type { LeaseTerm } from '../../../suites/model/lease-term.ts';
import type { Change, Revision } from '../history.ts';
import { Violation } from '../violation.ts';

/** A lease as its client knows it. */
export type KnownLease = {
  readonly term: LeaseTerm;
  /** The revision that came with the answer to its revocation. */
  revokedBy?: number;
};

/**
 * Checks the history of keys that only the end of a lease deletes. A lease must not end earlier than its client may
 * expect, exactly its keys must go in one revision, and a revoked lease must be gone.
 */
export class LeaseRules {
  readonly #prefix: string;
  readonly #leases: ReadonlyMap<bigint, KnownLease>;
  readonly #keys = new Map<bigint, Set<string>>();
  readonly #ended = new Map<bigint, number>();

  constructor(prefix: string, leases: ReadonlyMap<bigint, KnownLease>) {
    this.#prefix = prefix;
    this.#leases = leases;
  }

  /** `isThere` says of a lease whether the store still has it. */
  check(history: readonly Revision[], isThere: (id: bigint) => boolean): void {
    for (const revision of history) this.#follow(revision);
    for (const [id, { revokedBy }] of this.#leases) {
      if (revokedBy === undefined || this.#keysOf(id).size === 0) continue;
      this.#fail(id, `was revoked by revision ${revokedBy} and has ${this.#listed(id)}`);
    }
    for (const [id, keys] of this.#keys) {
      if (keys.size > 0 && !isThere(id)) this.#fail(id, `is gone and has ${this.#listed(id)}`);
    }
  }

  #follow({ revision, atMs, changes }: Revision): void {
    const own = changes.filter(({ key }) => key.startsWith(this.#prefix));
    const deleted = own.filter(({ event }) => event.type === 'delete');
    if (deleted.length > 0) this.#end(revision, atMs, deleted);
    for (const { key, event, before } of own) {
      if (event.type === 'delete') continue;
      if (before) this.#keysOf(before.lease).delete(key);
      const { lease } = event.kv;
      if (this.#ended.has(lease)) this.#fail(lease, `had ended when revision ${revision} put ${key} with it`);
      this.#keysOf(lease).add(key);
    }
  }

  #end(revision: number, atMs: number, deleted: readonly Change[]): void {
    const id = deleted[0]?.before?.lease ?? 0n;
    for (const { key, before } of deleted) {
      if (before?.lease !== id) {
        this.#fail(id, `took ${key} with it in revision ${revision}, which is of lease ${before?.lease}`);
      }
      this.#keysOf(id).delete(key);
    }
    if (this.#keysOf(id).size > 0)
      this.#fail(id, `left ${this.#listed(id)} when it ended in revision ${revision}`);
    this.#ended.set(id, revision);
    const known = this.#leases.get(id);
    if (!known) return;
    const earlyMs = known.term.validUntil - atMs;
    if (earlyMs > 0) this.#fail(id, `ended ${Math.ceil(earlyMs)} ms early, in revision ${revision}`);
    if (known.revokedBy !== undefined && revision > known.revokedBy) {
      this.#fail(id, `was revoked by revision ${known.revokedBy} and ended in ${revision}`);
    }
  }

  #keysOf(id: bigint): Set<string> {
    let keys = this.#keys.get(id);
    if (!keys) this.#keys.set(id, (keys = new Set()));
    return keys;
  }

  #listed(id: bigint): string {
    return [...this.#keysOf(id)].join(', ');
  }

  #fail(id: bigint, text: string): never {
    throw new Violation('lease', `lease ${id.toString(16)} ${text}`);
  }
}
