/** With `node --expose-gc --import` of this file, a process reports what its heap holds after a collection. */
const seconds = Number(process.env.HEAP_REPORT_SECONDS);

setInterval(() => {
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  console.error(`heap ${Date.now()} ${heapUsed + external}`);
}, seconds * 1000).unref();
