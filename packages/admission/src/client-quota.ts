/** The one formula for a client's share of anything that is counted. */

/** This part of a capacity is a reserve for clients that hold little. */
export const RESERVED_PART = 0.1;
/** A client that holds more than this part gets nothing of the reserve. */
export const LARGE_PART = 0.5;
/** A client must leave this many times as much of the reserve as it holds, so it gets a quarter of what is left. */
const LEFT_FOR_EACH = 3;
/** A reserve up to this size is not divided, because one client's concurrent requests may need all of it. */
export const UNDIVIDED_RESERVE = 32;

/**
 * Returns whether a client that holds `own` may take more while all clients together hold `used`. Greedy clients must
 * leave most of the reserve to others, while a proxy, whose clients all share one address, can still use all the rest.
 */
export function isWithinQuota(
  own: number,
  used: number,
  capacity: number,
  reserve = Math.floor(capacity * RESERVED_PART),
): boolean {
  if (own > capacity * LARGE_PART) return used + reserve < capacity;
  return used + (reserve > UNDIVIDED_RESERVE ? Math.min(reserve, LEFT_FOR_EACH * own) : 0) < capacity;
}
