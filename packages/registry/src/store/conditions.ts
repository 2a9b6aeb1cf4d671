/** What the conditional writes of instances and of rules share. */
import type { KeyValue, ResponseHeader } from '@muster/kv';

/** A key at the revision of `header`. `kv` is `undefined` if there is no such key. */
export type KeyRecord = { readonly header: ResponseHeader; readonly kv: KeyValue | undefined };

/** Throws to refuse a write. The write takes effect only if the key is still as this function has seen it. */
export type Precondition = (current: KeyRecord) => void;

/** A compare-and-set is tried this often in a row. */
export const CAS_ATTEMPTS = 8;
