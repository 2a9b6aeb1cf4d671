/**
 * Builds objects whose member names a client chooses. V8 stores members with small integer names in an array as long as the
 * largest, so a copy of an object with three of them can take 40 KB. `JSON.parse` does not do that, but spreads,
 * assignments and `Object.fromEntries` do.
 */

/** Once an object has had this index, V8 keeps its integer names in a hash table. */
const FAR_INDEX = 2 ** 30 - 1;
const ZERO = 0x30;
const NINE = 0x39;

/** Sets an own, ordinary member, even one named `__proto__`, at a cost in memory that does not depend on its name. */
export function setMember<T>(object: Record<string, T>, name: string, value: NoInfer<T>): void {
  const first = name.charCodeAt(0);
  if (first >= ZERO && first <= NINE && !(FAR_INDEX in object)) {
    object[FAR_INDEX] = value;
    delete object[FAR_INDEX];
  }
  if (name !== '__proto__') object[name] = value;
  else Object.defineProperty(object, name, { value, writable: true, enumerable: true, configurable: true });
}

/** Works like `Object.fromEntries`, but through `setMember`. */
export function createObject<T>(entries: Iterable<readonly [string, T]>): Record<string, T> {
  const object: Record<string, T> = {};
  for (const [name, value] of entries) setMember(object, name, value);
  return object;
}

/** Whether a parsed value is an object with members, as opposed to `null`, an array or a scalar. */
export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
