/**
 * A timer fires once in each turn of a busy event loop, so the thread's CPU time between two firings is the length of a
 * turn. Unlike elapsed time, it does not grow while other processes have the processor.
 */
import { createServer } from 'node:net';
import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isMainThread } from 'node:worker_threads';
import type { LongestTurn } from './iterations.ts';

/** A page fault takes up to this long in a virtual machine whose host must supply the page first. */
const PAGE_FAULT_MS_MAX = 0.03;
/** Shorter turns are not recorded. */
const RECORDED_FROM_MS = 2;
/** The end of a collection that is still marking. */
const UNFINISHED = Number.POSITIVE_INFINITY;

/** What the process has used up to a moment. */
type Usage = {
  /** The moment, on the clock of `performance.now()`. */
  readonly atMs: number;
  /** The main thread's CPU time outside the kernel. */
  readonly userMs: number;
  /** The main thread's CPU time in the kernel. */
  readonly systemMs: number;
  /** The page faults that needed no disk. */
  readonly pageFaults: number;
};
type Turn = { readonly begin: Usage; readonly end: Usage };

const turns: Turn[] = [];
/** V8 marks in steps between the program's own, and then pauses once. The times are those of `performance.now()`. */
const fullCollections: { readonly beginMs: number; endMs: number }[] = [];
let begin = readUsage();

function readUsage(): Usage {
  const { user, system } = process.threadCpuUsage();
  const pageFaults = process.resourceUsage().minorPageFault;
  return { atMs: performance.now(), userMs: user / 1000, systemMs: system / 1000, pageFaults };
}

function endTurn(): void {
  const turn = { begin, end: readUsage() };
  if (measureCpuMs(turn) >= RECORDED_FROM_MS) turns.push(turn);
  begin = turn.end;
}

function recordCollection(entry: PerformanceEntry): void {
  const { kind } = (entry as unknown as { detail: { kind: number } }).detail;
  const isFinalPause = kind === constants.NODE_PERFORMANCE_GC_MAJOR;
  if (!isFinalPause && kind !== constants.NODE_PERFORMANCE_GC_INCREMENTAL) return;

  let collection = fullCollections.at(-1);
  if (collection?.endMs !== UNFINISHED) {
    collection = { beginMs: entry.startTime, endMs: UNFINISHED };
    fullCollections.push(collection);
  }
  if (isFinalPause) collection.endMs = entry.startTime + entry.duration;
}

function measureCpuMs({ begin, end }: Turn): number {
  return end.userMs - begin.userMs + (end.systemMs - begin.systemMs);
}

function measureWorkMs(turn: Turn): number {
  const { begin, end } = turn;
  const collectingMs = fullCollections
    .map(({ beginMs, endMs }) => Math.min(endMs, end.atMs) - Math.max(beginMs, begin.atMs))
    .reduce((sum, overlapMs) => sum + Math.max(overlapMs, 0), 0);
  const pageFaults = end.pageFaults - begin.pageFaults;
  const faultingMs = Math.min(end.systemMs - begin.systemMs, pageFaults * PAGE_FAULT_MS_MAX);
  return measureCpuMs(turn) - collectingMs - faultingMs;
}

async function takeLongest(): Promise<LongestTurn> {
  endTurn();
  const ended = turns.splice(0);
  // Node reports a collection to its observers two turns later.
  await nextTurn();
  await nextTurn();
  const findLongest = (measure: (turn: Turn) => number) =>
    ended.reduce((longest, turn) => Math.max(longest, measure(turn)), 0);
  return { cpuMs: findLongest(measureCpuMs), workMs: findLongest(measureWorkMs) };
}

if (isMainThread) {
  setInterval(endTurn, 1).unref();
  new PerformanceObserver((list) => list.getEntries().forEach(recordCollection)).observe({ type: 'gc' });

  const server = createServer(async (socket) => {
    socket.on('error', () => socket.destroy());
    socket.end(JSON.stringify(await takeLongest()));
  });
  // Linux keeps a name that starts with a zero byte outside the file system, and frees it when the process ends.
  server.listen(`\0muster-turns-${process.pid}`).unref();
}
