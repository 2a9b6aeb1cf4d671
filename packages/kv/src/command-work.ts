/**
 * Estimates how long a command takes to apply, so that a member can share the log fairly among its clients. The
 * estimate sees one member's state, so it must never affect what a command does.
 */
import type { Command } from './commands.ts';
import { keyRange } from './key-range.ts';
import type { MvccStore } from './mvcc-store.ts';
import { headsIn } from './range.ts';
import { decodeHead } from './records.ts';
import type { PutRequest, TxnRequest } from './types.ts';
import { weightOf } from './work-meter.ts';

/** A part of a command whose work depends on the state: the keys of a range or of a lease, or a stored value. */
export type OpenRead =
  | { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array | undefined; readonly values: boolean }
  | { readonly lease: bigint };

/** What a command shows of its work. Both branches of a transaction count. */
type CommandWork = { operations: number; readonly reads: OpenRead[] };

export function workOf(command: Command): CommandWork {
  const work: CommandWork = { operations: 0, reads: [] };
  if (command.type === 'put') addPut(work, command.put);
  else if (command.type === 'deleteRange') addRange(work, command.deleteRange, false);
  else if (command.type === 'txn') addTxn(work, command.txn);
  else if (command.type === 'leaseRevoke') work.reads.push({ lease: command.id });
  return work;
}

/** An overwritten value is read once at most, but a kept one can be copied again and again. */
function addPut(work: CommandWork, { key, ignoreValue }: PutRequest): void {
  if (ignoreValue) work.reads.push({ key, values: true });
}

function addRange(
  work: CommandWork,
  { key, rangeEnd }: { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array | undefined },
  values: boolean,
): void {
  if (values || rangeEnd?.length) work.reads.push({ key, rangeEnd, values });
}

function addTxn(work: CommandWork, { compare, success, failure }: TxnRequest): void {
  work.operations += compare.length + success.length + failure.length;
  for (const each of compare) addRange(work, each, each.target === 'value');
  for (const branch of [success, failure]) {
    for (const op of branch) {
      if (op.type === 'put') addPut(work, op.put);
      else if (op.type === 'deleteRange') addRange(work, op.deleteRange, false);
      else if (op.type === 'txn') addTxn(work, op.txn);
    }
  }
}

/** Returns the weight of the records that `reads` visit now, or `Infinity` as soon as it exceeds one step. */
export function weighReads(store: MvccStore, reads: readonly OpenRead[]): number {
  let total = 0;
  for (const read of reads) {
    // Looking for records is work too, even if there are none.
    total++;
    for (const weight of weightsOf(store, read)) {
      total += weight;
      if (total > store.readStepWeight) break;
    }
    if (total > store.readStepWeight) return Number.POSITIVE_INFINITY;
  }
  return total;
}

function* weightsOf(store: MvccStore, read: OpenRead): Generator<number> {
  if ('lease' in read) {
    for (const key of store.leases.keyBatch(read.lease, store.readStepWeight).keys)
      yield weightOf(key.length);
    return;
  }
  const range = keyRange(read.key, read.rangeEnd);
  if (range.kind === 'single') {
    const head = store.liveHead(read.key);
    if (head !== undefined) yield weightOf(store.valueOf(head).value.length);
    return;
  }
  // Deleted keys count, because a scan passes them until they are compacted.
  for (const [key, record] of headsIn(store, range)) {
    const head = read.values ? decodeHead(record) : undefined;
    yield weightOf(key.length + (head === undefined || head.deleted ? 0 : store.valueOf(head).value.length));
  }
}
