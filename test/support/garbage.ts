/** Lets a test check that memory is released, without a flag on Node's command line. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');

/** Runs a garbage collection, by default a full one. The target of a `WeakRef` survives it in the turn in which it was made or read. */
export const collectGarbage = runInNewContext('gc') as (options?: { type: 'minor' }) => void;

/** Returns the bytes of heap that one result of `make` keeps, as an average over 200. */
export function bytesOfEach(make: () => unknown): number {
  make();
  collectGarbage();
  const before = process.memoryUsage().heapUsed;
  const made = Array.from({ length: 200 }, make);
  collectGarbage();
  return (process.memoryUsage().heapUsed - before) / made.length;
}
