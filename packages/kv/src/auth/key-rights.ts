import { binaryString, fromBinaryString } from '@muster/base';
import type { Permission } from '../auth-api.ts';
import { IntervalSet } from '../interval-set.ts';
import { OPEN_END, watchRange } from '../watch-filter.ts';

/** What one user may do with keys. */
export interface KeyRights {
  /** All keys that share their first this many bytes have the same rights. It exceeds the length of every bound. */
  readonly keyBytes: number;
  /** Whether every key of the range may be read. An empty range is treated as its start key. */
  mayRead(key: Uint8Array, rangeEnd?: Uint8Array): boolean;
  mayWrite(key: Uint8Array, rangeEnd?: Uint8Array): boolean;
  /** Returns the lowest key from `key` on that must not be written, or `undefined` if there is none. */
  nextUnwritable(key: Uint8Array): Uint8Array | undefined;
}

/** The rights of a user with the root role. */
export const EVERY_RIGHT: KeyRights = {
  keyBytes: 1,
  mayRead: () => true,
  mayWrite: () => true,
  nextUnwritable: () => undefined,
};

/** The union of the intervals granted: a range that no single permission covers may still be covered by several. */
export class GrantedRights implements KeyRights {
  readonly keyBytes: number = 2;
  readonly #read = new IntervalSet();
  readonly #write = new IntervalSet();

  constructor(permissions: Iterable<Permission>) {
    for (const { type, key, rangeEnd } of permissions) {
      const [start, end] = interval(key, rangeEnd);
      this.keyBytes = Math.max(this.keyBytes, start.length + 1, end.length + 1);
      if (type !== 'write') this.#read.add(start, end);
      if (type !== 'read') this.#write.add(start, end);
    }
  }

  mayRead(key: Uint8Array, rangeEnd?: Uint8Array): boolean {
    return this.#read.covers(...interval(key, rangeEnd));
  }

  mayWrite(key: Uint8Array, rangeEnd?: Uint8Array): boolean {
    return this.#write.covers(...interval(key, rangeEnd));
  }

  nextUnwritable(key: Uint8Array): Uint8Array | undefined {
    const gap = this.#write.nextGap(binaryString(key));
    return gap === OPEN_END ? undefined : fromBinaryString(gap);
  }
}

function interval(key: Uint8Array, rangeEnd?: Uint8Array): [start: string, end: string] {
  const { kind, start, end } = watchRange(key, rangeEnd);
  // An empty key is where the keyspace begins, in a permission as in a request.
  if (kind === 'empty') return [start, `${start}\0`];
  return [start, end];
}

/** Whether a permission may be granted on this range: newer etcd refuses those that hold no key. */
export function isPermissionRange(key: Uint8Array, rangeEnd?: Uint8Array): boolean {
  if (key.length === 0) return false;
  if (rangeEnd === undefined || rangeEnd.length === 0) return true;
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return true;
  return binaryString(key) < binaryString(rangeEnd);
}
