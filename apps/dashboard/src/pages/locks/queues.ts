/** Turns the keys of locks into rows: each lock with its holders, and then its waiters in order. */
import { CTL_LOCK_HOLDER, parseLockKey } from '@muster/contract';
import type { KeyEntry } from '../../api/raw-names.ts';

export type QueuedContender = {
  readonly entry: KeyEntry;
  /** 0 for a holder, and 1 for the first who waits. */
  readonly position: number;
  /** The place that the holder of a semaphore has. */
  readonly place?: number | undefined;
};

export type LockQueue = {
  readonly name: string;
  readonly isSemaphore: boolean;
  readonly contenders: readonly QueuedContender[];
  /** A lock below this one, for which the first contender may still be waiting. */
  readonly nested?: string | undefined;
};

const byAge = (a: KeyEntry, b: KeyEntry) => a.createRevision - b.createRevision;

/** Returns the locks by name, and the keys that belong to none, oldest first. */
export function groupLocks(entries: readonly KeyEntry[]): { locks: LockQueue[]; others: KeyEntry[] } {
  const locks = new Map<string, LockQueue & { contenders: QueuedContender[]; waiters: number }>();
  const others: KeyEntry[] = [];
  const oldestBelow = new Map<string, string>();
  for (const entry of entries.toSorted(byAge)) {
    const found = parseLockKey(entry);
    if (!found) {
      others.push(entry);
      continue;
    }
    const { name, isSemaphore, place } = found;
    const id = `${isSemaphore} ${name}`;
    // etcd's clients write no value, and wait for every older key with their prefix.
    const followsEtcd = entry.value === '' || entry.value.startsWith(CTL_LOCK_HOLDER);
    const nested = !isSemaphore && followsEtcd ? oldestBelow.get(name) : undefined;
    const lock = locks.get(id) ?? { name, isSemaphore, nested, contenders: [], waiters: 0 };
    const isHolder = isSemaphore ? place !== undefined : !locks.has(id) && nested === undefined;
    lock.contenders.push({ entry, place, position: isHolder ? 0 : ++lock.waiters });
    locks.set(id, lock);
    for (const { index } of `${name}/`.matchAll(/\//g)) {
      const above = name.slice(0, index);
      if (!oldestBelow.has(above)) oldestBelow.set(above, name);
    }
  }
  for (const { contenders } of locks.values())
    contenders.sort((a, b) => a.position - b.position || (a.place ?? 0) - (b.place ?? 0));
  return { locks: [...locks.values()].sort((a, b) => (a.name < b.name ? -1 : 1)), others };
}
