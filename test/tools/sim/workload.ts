import type { KeyValue } from '@muster/kv';
import type { SimCluster } from './cluster.ts';

/** What is there once all faults are over and the store has settled. */
export type End = {
  /** Every key, as one linearizable read saw them after `mark`. */
  readonly kvs: readonly KeyValue[];
  /** The revision that this read was answered at. */
  readonly readAt: number;
  /** The store's revision, which all members have applied. */
  readonly revision: number;
};

/**
 * What clients do while faults happen, and the rules for what they observe. A broken rule is a `Violation`, which
 * `check` throws and other code passes to the cluster's `fail`.
 */
export type Workload = {
  /** Starts, and asks for nothing new from `untilMs` on. */
  begin(untilMs: number): void;
  /** The last read is about to be made: what has been acknowledged by now must be in it. It may be made again. */
  mark?(): void;
  /** Whether everything that must eventually happen after the faults has happened. */
  settled?(end: End): boolean;
  check?(end: End): void;
  /** For the report: how much was done and seen. */
  counts?(): Readonly<Record<string, number>>;
};

export type WorkloadMaker = {
  /** In which share of the runs it takes part. */
  readonly chance: number;
  readonly make: (cluster: SimCluster) => Workload;
};
