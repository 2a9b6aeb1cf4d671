/**
 * Limits what one revision deletes on behalf of a user without the role root. All other writes wait for a revision, and
 * every member holds it in memory until it is stored. The end of a lease cannot be refused, so its keys are limited
 * when they are attached. The checks run at apply, where a race cannot get past them, and count only live keys, which
 * are the same on every member.
 */
import { binaryString, IntegerMap, mark, type Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import type { DeleteRangeRequest, PutRequest } from '../api/types.ts';
import { IntervalSet } from '../intervals/interval-set.ts';
import { boundsOf, intervalBetween, keyRange } from '../intervals/key-range.ts';
import { deletionBytesOf } from '../lease/lease-table.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import { eachHead } from '../mvcc/range.ts';
import { isDeletion } from '../storage/key-records.ts';
import { weightOf } from '../storage/work-meter.ts';

/**
 * The limit, as a sum of `deletionBytesOf`. The texts of `DELETE_TOO_LARGE` and `LEASE_FULL` state it. It decides what a
 * log entry does, so another value would have to travel in the entry, as `putTotalMax` does.
 */
export const DELETE_BYTES_MAX: number = 32 * 1024 * 1024;

/** Checks the puts and deletes of one command before it changes anything. */
export class DeleteLimit {
  /** Long stretches that have only deleted keys. The command need not pass them again. */
  readonly vacant = new IntervalSet();
  readonly #store: MvccStore;
  readonly #bytesMax: number;
  readonly #counted = new IntervalSet();
  readonly #attached = new IntegerMap<bigint, number>();
  #bytes = 0;

  constructor(store: MvccStore, bytesMax: number) {
    this.#store = store;
    this.#bytesMax = bytesMax;
  }

  /** Throws `LEASE_FULL` if the put attaches a key for which its lease has no room. */
  *put({ key, lease = 0n, ignoreLease }: PutRequest): Steps<void> {
    if (lease === 0n || ignoreLease || this.#store.liveHead(key)?.lease === lease) return;
    const before = this.#attached.get(lease) ?? (yield* this.#store.leases.deletionBytes(lease));
    const bytes = before + deletionBytesOf(key);
    if (bytes > this.#bytesMax) throw new KvError('LEASE_FULL');
    this.#attached.set(lease, bytes);
  }

  /** Throws `DELETE_TOO_LARGE` if the ranges so far hold too much. The size of a request limits its single keys. */
  *deleteRange({ key, rangeEnd }: DeleteRangeRequest): Steps<void> {
    const range = keyRange(key, rangeEnd);
    if (range.kind !== 'interval') return;
    const [start, end] = boundsOf(range);
    for (const [from, to] of this.#counted.gaps(start, end)) {
      if (this.#store.meter.spend()) yield;
      yield* this.#count(from, to);
    }
    this.#counted.add(start, end);
  }

  *#count(from: string, to: string): Steps<void> {
    let firstDeleted: Uint8Array | undefined;
    let deletedWeight = 0;
    const endStretch = (next: Uint8Array | undefined): void => {
      if (firstDeleted !== undefined && deletedWeight > this.#store.readStepWeight) {
        mark('kv: delete-skips-what-its-check-found-vacant');
        this.vacant.add(binaryString(firstDeleted), next ? binaryString(next) : to);
      }
      firstDeleted = undefined;
      deletedWeight = 0;
    };
    const range = intervalBetween(from, to);
    yield* eachHead(this.#store, range, (key, record) => {
      if (isDeletion(record)) {
        firstDeleted ??= key;
        deletedWeight += weightOf(key.length);
        return 1;
      }
      endStretch(key);
      this.#bytes += deletionBytesOf(key);
      if (this.#bytes > this.#bytesMax) throw new KvError('DELETE_TOO_LARGE');
      return 1;
    });
    endStretch(undefined);
  }
}
