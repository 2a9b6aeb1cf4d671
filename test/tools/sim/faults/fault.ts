import type { Prng } from '@muster/base';
import type { SimCluster } from '../cluster.ts';
import type { SimNode } from '../node.ts';

/** The context of a fault: a random member, and the leader (or that member if there is no leader). */
export type FaultWorld = {
  readonly cluster: SimCluster;
  readonly prng: Prng;
  readonly node: SimNode;
  readonly leader: SimNode;
  /** Runs `mend` some time later, unless the faults' end comes first and heals everything. */
  readonly later: (mend: () => void) => void;
  /** Like `later`, but with a fixed delay, for faults that have several steps. */
  readonly after: (ms: number, run: () => void) => void;
};

export type Fault = (world: FaultWorld) => void;
