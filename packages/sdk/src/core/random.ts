/** Returns a random positive 63-bit id. The seeded generators have too few states to avoid collisions. */
export function randomId(): bigint {
  const [high, low] = crypto.getRandomValues(new Uint32Array(2)) as unknown as [number, number];
  return BigInt.asUintN(63, (BigInt(high) << 32n) | BigInt(low)) || 1n;
}
