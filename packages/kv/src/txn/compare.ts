import { compareBytes, EMPTY_BYTES } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Compare } from '../api/types.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';
import type { KeyHead } from '../storage/key-records.ts';

/** The most keys that one transaction's compares may visit, because all other writes wait meanwhile. */
const COMPARED_MAX = 200_000;
/** The most that its compares and puts may read, for the same reason. */
const READ_MIB_MAX = 256;

/** The keys that all compares have visited so far, and the stored bytes that compares and puts have read. */
export type ReadCost = { keys: number; bytes: number };

/** Counts one compared key. Throws `TOO_MANY_OPS` beyond the limit. */
export function addKey(cost: ReadCost): void {
  if (++cost.keys <= COMPARED_MAX) return;
  const detail = `its compares look at more than ${COMPARED_MAX} keys: compare fewer, or shorter ranges`;
  throw new KvError('TOO_MANY_OPS', { detail });
}

/** Counts bytes that were read. Throws `TOO_MANY_OPS` beyond the limit. */
export function addBytes(cost: ReadCost, bytes: number): void {
  cost.bytes += bytes;
  if (cost.bytes <= READ_MIB_MAX * 1024 * 1024) return;
  const detail = `its compares and puts read more than ${READ_MIB_MAX} MiB: compare revisions instead of values, or split it`;
  throw new KvError('TOO_MANY_OPS', { detail });
}

/** Evaluates a compare for one key, which is missing if `head` is `undefined`. */
export function holdsFor(
  store: MvccStore,
  { target, result, operand }: Compare,
  head: KeyHead | undefined,
  cost?: ReadCost,
): boolean {
  switch (target) {
    case 'value': {
      if (head === undefined) return false;
      const bytes = operand?.kind === 'value' ? operand.bytes : EMPTY_BYTES;
      const { value } = store.valueOf(head);
      if (cost) addBytes(cost, value.length);
      return satisfies(result, compareBytes(value, bytes));
    }
    case 'lease': {
      const lease = head?.lease ?? 0n;
      const id = operand?.kind === 'lease' ? operand.id : 0n;
      return satisfies(result, lease < id ? -1 : lease > id ? 1 : 0);
    }
    case 'version':
    case 'create':
    case 'mod': {
      const number = operand?.kind === target ? operand.number : 0;
      return satisfies(result, numberOf(target, head) - number);
    }
    default:
      // etcd compares nothing for a target that it does not know: both sides are equal then.
      return satisfies(result, 0);
  }
}

function numberOf(target: 'version' | 'create' | 'mod', head: KeyHead | undefined): number {
  if (head === undefined) return 0;
  if (target === 'version') return head.version;
  return target === 'create' ? head.createRevision : head.main;
}

function satisfies(result: Compare['result'], difference: number): boolean {
  switch (result) {
    case 'equal':
      return difference === 0;
    case 'notEqual':
      return difference !== 0;
    case 'greater':
      return difference > 0;
    case 'less':
      return difference < 0;
    default:
      return true;
  }
}
