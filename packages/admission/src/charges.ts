/**
 * Estimates what to charge to a `MemoryBudget` for input that outlives its arrival. Input of ordinary size is free: the
 * limits on calls and watches bound it, and ordinary requests then skip the accounting.
 */

const FREE_HEADER_BYTES = 4096;
/** The overhead of one decoded header name or value, most of it outside the JavaScript heap. */
const HEADER_PART_BYTES = 80;
const FREE_KEY_BYTES = 384;
/** A key is kept as bytes, and again in the bounds and index entries that are derived from it. */
const KEY_COPIES = 3;

/** Returns the bytes to charge for a request's header names and values, and for its URL if that is not among them. */
export function headerCharge(rawHeaders: readonly string[], url = ''): number {
  let bytes = url.length;
  for (const part of rawHeaders) bytes += HEADER_PART_BYTES + part.length;
  return Math.max(0, bytes - FREE_HEADER_BYTES);
}

/** Returns the bytes to charge for watching or waiting on keys, names and filters of `length` bytes in all. */
export function keyCharge(length: number): number {
  return KEY_COPIES * Math.max(0, length - FREE_KEY_BYTES);
}
