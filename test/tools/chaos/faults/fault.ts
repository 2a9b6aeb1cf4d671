/** What a fault is to the nemesis. */
import type { Prng } from '@muster/base';
import type { Cluster } from '../cluster.ts';

export type FaultContext = {
  readonly cluster: Cluster;
  /** Of this one injection. */
  readonly prng: Prng;
  /** Waits while the fault is up; shorter when the round is over. */
  hold(ms: number): Promise<void>;
  /** The round is over: what has several steps takes no more. */
  over(): boolean;
  note(text: string): void;
};

/**
 * Does it, waits, and takes it back, all of it, even when something throws. Answers how it was felt: measured at the
 * members or in the network, not concluded from having been asked for. `undefined`: it was not felt. `'skipped'`:
 * nothing was done, because what it needs is taken by another fault.
 */
export type Fault = (context: FaultContext) => Promise<string | undefined>;

export const SKIPPED = 'skipped';
