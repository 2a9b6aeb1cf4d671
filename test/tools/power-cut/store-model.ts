import { createHash } from 'node:crypto';
import { keyLine } from './recovery.ts';

export type Change = { readonly key: string; readonly value: string | undefined; readonly lease?: string };
/** A write that was answered. */
export type Written = { readonly revision: number; readonly changes: readonly Change[] };
/** A revoke's answer tells the newest revision of the moment, which may be a later one. */
export type Revoked = Written & { readonly id: string };

/** etcd's, with nothing in it. */
const FIRST_REVISION = 1;

type Live = { value: string; create: number; mod: number; version: number; lease: string };

/** What clients can see at each revision, from their own notes alone. */
export class StoreModel {
  /** Digests as `Recovered.applied.keys` has them, by revision. */
  readonly keysAt = new Map<number, string>();
  /** Revisions by lease. */
  readonly revoked = new Map<string, number>();

  /** Both as they were answered; revokes one after the other. */
  constructor(written: readonly Written[], revoked: readonly Revoked[]) {
    const taken = new Set(written.map(({ revision }) => revision));
    let free = FIRST_REVISION + 1;
    const placed = revoked.map(({ id, changes, revision }) => {
      while (taken.has(free)) free++;
      if (free > revision)
        throw new Error(`lease ${id} was revoked by revision ${revision}, the next free is ${free}`);
      this.revoked.set(id, free);
      return { revision: free++, changes };
    });
    this.#play([...written, ...placed].sort((a, b) => a.revision - b.revision));
  }

  #play(written: readonly Written[]): void {
    const live = new Map<string, Live>();
    let last = FIRST_REVISION;
    this.keysAt.set(0, digestOf(live)).set(last, digestOf(live));
    for (const { revision, changes } of written) {
      if (revision !== last + 1)
        throw new Error(`revisions ${last} and ${revision} follow each other in what clients were told`);
      last = revision;
      for (const { key, value, lease } of changes) {
        const before = live.get(key);
        if (value === undefined) live.delete(key);
        else {
          const version = (before?.version ?? 0) + 1;
          live.set(key, {
            value,
            create: before?.create ?? revision,
            mod: revision,
            version,
            lease: lease ?? '0',
          });
        }
      }
      this.keysAt.set(revision, digestOf(live));
    }
  }
}

function digestOf(live: ReadonlyMap<string, Live>): string {
  const hash = createHash('sha1');
  for (const [key, { value, create, mod, version, lease }] of [...live].sort(([a], [b]) => (a < b ? -1 : 1)))
    hash.update(keyLine(key, value, [create, mod, version, BigInt(lease)]));
  return hash.digest('base64');
}
