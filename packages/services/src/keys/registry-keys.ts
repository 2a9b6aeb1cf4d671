/** The range that holds all keys of the registry, which no deletion may take by mistake. */
import { compareBytes, equalBytes, toSpan } from '@muster/base';
import { REGISTRY_PREFIX } from './service-keys.ts';

type KeyRange = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array | undefined };

/** A range with this end reaches to the end of the keyspace. */
const OPEN_END = Uint8Array.of(0);

export const REGISTRY_KEYS = /* @__PURE__ */ toSpan(REGISTRY_PREFIX);

/** Whether a range has all keys of the registry, as the prefix `/$FOLDER` has if the variable is empty. */
export function coversRegistry({ key, rangeEnd }: KeyRange): boolean {
  if (rangeEnd === undefined) return false;

  const hasFirstKey = compareBytes(key, REGISTRY_KEYS.key) <= 0;
  const hasLastKey = equalBytes(rangeEnd, OPEN_END) || compareBytes(rangeEnd, REGISTRY_KEYS.rangeEnd) >= 0;
  return hasFirstKey && hasLastKey;
}
