import { equalBytes, groupBy, printableLines } from '@muster/base';
import type { KeyValue } from '@muster/kv';

/** A key before and after a write. Undefined means that it does not exist. */
export type Change = {
  readonly key: Uint8Array;
  readonly before: KeyValue | undefined;
  readonly after: KeyValue | undefined;
};

/** Compares value and lease. Revisions differ between clusters. */
export function isSame(a: KeyValue | undefined, b: KeyValue | undefined): boolean {
  return a && b ? a.lease === b.lease && equalBytes(a.value, b.value) : a === b;
}

const KEY_BYTES_SHOWN = 256;

export function keyText(key: Uint8Array): string {
  return printableLines(JSON.stringify(Buffer.from(key.subarray(0, KEY_BYTES_SHOWN)).toString()));
}

/** Groups keys that are sorted by create revision into the changes that create them. */
export function creations(kvs: readonly KeyValue[]): Map<number, Change[]> {
  const changes = kvs.map((after) => ({ key: after.key, before: undefined, after }));
  return groupBy(changes, ({ after }) => after.createRevision);
}
