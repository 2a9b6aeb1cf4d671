import { totalmem } from 'node:os';

const MIB = 1024 * 1024;
const SHARE = 1 / 8;
const MOST_BYTES = 512 * MIB;

/** The default budget for data buffered for clients: an eighth of the available memory, at most 512 MiB. */
export function defaultClientBytes(): number {
  // This is the cgroup's limit. Without a limit it is 0, or larger than the machine's memory.
  const allowed = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  return Math.min(Math.floor(Math.min(totalmem(), allowed) * SHARE), MOST_BYTES);
}
