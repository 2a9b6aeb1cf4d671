const POOL_BYTES = 1024;

/**
 * Node cuts short buffers from a shared block of up to 64 KiB, which stays in memory as long as any of them does. A
 * client could make each of its unsent responses keep a block of its own, far beyond what the budget charges for them.
 */
export function limitBufferPool(): void {
  const rest = Buffer.poolSize;
  Buffer.poolSize = POOL_BYTES;
  // This uses up the current block.
  for (let used = 0; used <= rest; used += POOL_BYTES / 4) Buffer.allocUnsafe(POOL_BYTES / 4);
}
