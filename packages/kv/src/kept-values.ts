/** A put with `ignoreValue` stores the key's value once more, so the request does not show what it adds to the store. */
import type { Steps } from '@muster/base';
import type { Command } from './commands.ts';
import type { MvccStore } from './mvcc-store.ts';
import type { RequestOp } from './types.ts';

/** Whether any put of the command has `ignoreValue`. */
export function keepsValues(command: Command | RequestOp): boolean {
  if (command.type === 'put') return command.put.ignoreValue === true;
  if (command.type !== 'txn') return false;
  return command.txn.success.some(keepsValues) || command.txn.failure.some(keepsValues);
}

/** Returns the present size of the values that the command keeps. Of two branches, the larger counts. */
export function* keptBytesOf(store: MvccStore, command: Command | RequestOp): Steps<number> {
  if (store.meter.spend()) yield;
  if (command.type === 'put') {
    const head = command.put.ignoreValue ? store.liveHead(command.put.key) : undefined;
    return head === undefined ? 0 : store.valueOf(head).value.length;
  }
  if (command.type !== 'txn') return 0;
  let larger = 0;
  for (const branch of [command.txn.success, command.txn.failure]) {
    let bytes = 0;
    for (const op of branch) bytes += yield* keptBytesOf(store, op);
    larger = Math.max(larger, bytes);
  }
  return larger;
}
