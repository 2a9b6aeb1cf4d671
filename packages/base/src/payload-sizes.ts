/** Passes the size of a long list from the code that built it in steps to code that would add it up in one. */
const sizes = new WeakMap<readonly unknown[], number>();

/** A list with fewer items is quickly measured again. */
const NOTED_ITEMS_MIN = 256;

/** Remembers the bytes of all payloads in a list, which must not change afterwards. */
export function notePayloadBytes(list: readonly unknown[], bytes: number): void {
  if (list.length >= NOTED_ITEMS_MIN) sizes.set(list, bytes);
}

/** Returns `undefined` if the list is short or nothing was noted. */
export function notedPayloadBytes(list: readonly unknown[]): number | undefined {
  return list.length >= NOTED_ITEMS_MIN ? sizes.get(list) : undefined;
}
