/**
 * A timer fires once in each turn of a busy event loop, so the thread's CPU time between two firings is the length of a
 * turn. Unlike elapsed time, it does not grow while other processes have the processor.
 */
import { createServer } from 'node:net';
import { isMainThread } from 'node:worker_threads';

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

let beganMs = cpuMs();
let longestMs = 0;

function endTurn(): void {
  const nowMs = cpuMs();
  longestMs = Math.max(longestMs, nowMs - beganMs);
  beganMs = nowMs;
}

if (isMainThread) {
  setInterval(endTurn, 1).unref();
  const server = createServer((socket) => {
    endTurn();
    socket.on('error', () => socket.destroy()).end(JSON.stringify(longestMs));
    longestMs = 0;
  });
  // Linux keeps a name that starts with a zero byte outside the file system, and frees it when the process ends.
  server.listen(`\0muster-turns-${process.pid}`).unref();
}
