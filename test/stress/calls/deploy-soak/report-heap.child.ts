/**
 * With `node --expose-gc --import` of this file, a process appends a line to `SOAK_SAMPLES_FILE` every `SOAK_SAMPLE_MS`. The line has
 * the process's name, the time, the bytes of the heap and of buffers after a collection, and the number of open files.
 */
import { appendFileSync, readdirSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const { SOAK_SAMPLES_FILE = '', SOAK_SAMPLE_MS, SOAK_NAME } = process.env;
const name = SOAK_NAME ?? process.argv.find((arg) => arg.startsWith('--name='))?.slice('--name='.length);

function appendSample(): void {
  (globalThis.gc as () => void)();
  const { heapUsed, external } = process.memoryUsage();
  const files = readdirSync('/proc/self/fd').length;
  const sample = { name, atMs: Date.now(), heap: heapUsed + external, files };
  appendFileSync(SOAK_SAMPLES_FILE, `${JSON.stringify(sample)}\n`);
}

if (isMainThread) setInterval(appendSample, Number(SOAK_SAMPLE_MS)).unref();
