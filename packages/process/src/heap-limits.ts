/** Lowers the limits on what clients hold open or store if the JavaScript heap is too small for them. */
import { getHeapStatistics } from 'node:v8';

const MIB = 2 ** 20;
/** The usual limits apply from this size of the heap on. */
export const FULL_HEAP_MIB = 4096;
const OLD_SPACE = /--max[-_]old[-_]space[-_]size=(\d+)/g;

/**
 * Returns how much of the heap long-lived objects may take. V8's limit includes the young generation. That is small in
 * a small container, but `--max-old-space-size` leaves it at up to 192 MiB, so the last such flag counts if it is lower.
 */
export function heapMib(
  limitBytes = getHeapStatistics().heap_size_limit,
  nodeFlags = `${process.env.NODE_OPTIONS} ${process.execArgv}`,
): number {
  const chosen = Number([...nodeFlags.matchAll(OLD_SPACE)].at(-1)?.[1]) || Number.POSITIVE_INFINITY;
  return Math.min(chosen, Math.floor(limitBytes / MIB));
}

/** Lowers a limit in proportion below half of a full heap. This suits things that take under 1 GB together. */
export function fitHeap(usual: number, mib = heapMib()): number {
  return fitHeapEvenly(usual, 2 * mib);
}

/** Lowers a limit in proportion to the heap. This suits stored things, which stay when their client has gone. */
export function fitHeapEvenly(usual: number, mib = heapMib()): number {
  return Math.ceil(usual * Math.min(1, mib / FULL_HEAP_MIB));
}

/** Lowers a limit faster than the heap shrinks. Calls and watches take up to 2.6 GB, and must fit in beside the rest. */
export function fitHeapSteeply(usual: number, mib = heapMib()): number {
  return Math.ceil(usual * Math.min(1, mib / FULL_HEAP_MIB) ** 1.5);
}
