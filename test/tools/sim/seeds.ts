/** Many seeds, one after the other or several at once in threads of their own: the results are the same. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Reduction } from './reduction.ts';
import { runSeed } from './run.ts';
import type { OracleName } from './violation.ts';

/** What is kept of a seed that ran; it can be sent between threads. */
export type SeedTally = {
  readonly seed: number;
  readonly virtualMs: number;
  readonly counts: Readonly<Record<string, number>>;
  readonly failed: { readonly oracle: OracleName; readonly text: string } | undefined;
};

export async function tallyOf(seed: number, left: Reduction = {}): Promise<SeedTally> {
  const { stackTraceLimit } = Error;
  // Expected errors are many, and where they come from is of interest only when a seed is replayed.
  Error.stackTraceLimit = 0;
  const { violation, virtualMs, counts } = await runSeed(seed, false, left);
  Error.stackTraceLimit = stackTraceLimit;
  const failed = violation && { oracle: violation.oracle, text: violation.message };
  return { seed, virtualMs, counts, failed };
}

/** Yields the results in seed order, whichever finishes first. */
export async function* runSeeds(
  from: number,
  count: number,
  jobs: number,
  left: Reduction = {},
): AsyncGenerator<SeedTally> {
  if (jobs === 1) {
    for (let seed = from; seed < from + count; seed++) yield await tallyOf(seed, left);
    return;
  }
  const workers = Array.from(
    { length: jobs },
    () => new Worker(new URL('./seeds.child.ts', import.meta.url), { workerData: left }),
  );
  try {
    const idle = [...workers];
    const underWay: Promise<SeedTally>[] = [];
    let next = from;
    while (next < from + count || underWay.length > 0) {
      for (let worker = idle.pop(); worker && next < from + count; worker = idle.pop()) {
        underWay.push(ask(worker, next++, idle));
      }
      yield await (underWay.shift() as Promise<SeedTally>);
    }
  } finally {
    await Promise.all(workers.map((worker) => worker.terminate()));
  }
}

async function ask(worker: Worker, seed: number, idle: Worker[]): Promise<SeedTally> {
  worker.postMessage(seed);
  const [tally] = (await once(worker, 'message')) as [SeedTally];
  idle.push(worker);
  return tally;
}
