/** Returns a random positive 63-bit id. The seeded generators have too few states to avoid collisions. */
export function randomId(): bigint {
  return (crypto.getRandomValues(new BigUint64Array(1))[0] as bigint) >> 1n || 1n;
}
