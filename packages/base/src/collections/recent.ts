/** Makes `key` the newest key of `map`, and drops the oldest one if there are more than `sizeMax`. */
export function setRecent<K, V>(map: Map<K, V>, key: K, value: V, sizeMax: number): void {
  map.delete(key);
  if (map.set(key, value).size > sizeMax) map.delete(map.keys().next().value as K);
}

/** Does for a set what `setRecent` does for a map. */
export function addRecent<T>(set: Set<T>, item: T, sizeMax: number): void {
  set.delete(item);
  if (set.add(item).size > sizeMax) set.delete(set.keys().next().value as T);
}
