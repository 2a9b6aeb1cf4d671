/** With `node --expose-gc --import` of this file, a process reports what its heap holds after a collection, and how many files it has open. */
import { readdirSync } from 'node:fs';

const seconds = Number(process.env.HEAP_REPORT_SECONDS);

setInterval(() => {
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  console.error(`heap ${Date.now()} ${heapUsed + external}`);
  console.error(`files ${Date.now()} ${readdirSync('/proc/self/fd').length}`);
}, seconds * 1000).unref();
