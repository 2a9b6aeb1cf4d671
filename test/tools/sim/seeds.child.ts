/** A thread that runs the seeds that it is told. */
import { parentPort, workerData } from 'node:worker_threads';
import type { Reduction } from './reduction.ts';
import { tallyOf } from './seeds.ts';

parentPort?.on('message', (seed: number) => {
  tallyOf(seed, workerData as Reduction).then((tally) => parentPort?.postMessage(tally));
});
