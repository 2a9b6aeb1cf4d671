import { executionAsyncResource } from 'node:async_hooks';

const kept = new Set<object>();

/**
 * Keeps one of Node's tick objects alive. When a process has been idle, V8 collects the hidden classes that no object has.
 * `process.nextTick` then builds its objects on a slow path for good, and a call needs several of them
 * (Node 24.21, `lib/internal/process/task_queues.js`).
 */
export function keepNextTickFast(): void {
  if (process.versions.bun || process.versions.deno) return;
  process.nextTick(() => kept.size > 0 || kept.add(executionAsyncResource()));
}
