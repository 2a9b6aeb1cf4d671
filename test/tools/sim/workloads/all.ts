import type { WorkloadMaker } from '../workload.ts';
import { LeaseTxns } from './lease-txns.ts';
import { Leases } from './leases.ts';
import { elections, locks } from './locks.ts';
import { LongCommands } from './long-commands.ts';
import { LongReads } from './long-reads.ts';
import { bulkWrites, bursts, compactions, leaderMoves } from './maintenance.ts';
import { Caretaker, Changes } from './membership.ts';
import { Register } from './register.ts';
import { Stragglers } from './stragglers.ts';
import { Tallies } from './tallies.ts';
import { Watchers } from './watchers.ts';

/** All workloads. Each name seeds the choice whether a run has it, so adding one does not change other choices. */
export const WORKLOADS: Readonly<Record<string, WorkloadMaker>> = {
  register: { chance: 1, make: (cluster) => new Register(cluster) },
  lease: { chance: 0.5, make: (cluster) => new Leases(cluster) },
  stragglers: { chance: 0.25, make: (cluster) => new Stragglers(cluster) },
  acts: { chance: 0.5, make: (cluster) => new LeaseTxns(cluster) },
  lock: { chance: 0.3, make: locks },
  election: { chance: 0.3, make: elections },
  watch: { chance: 0.6, make: (cluster) => new Watchers(cluster) },
  compact: { chance: 0.6, make: compactions },
  membership: { chance: 0.5, make: (cluster) => new Changes(cluster) },
  caretaker: { chance: 1, make: (cluster) => new Caretaker(cluster) },
  bulk: { chance: 0.4, make: bulkWrites },
  burst: { chance: 0.4, make: bursts },
  long: { chance: 0.25, make: (cluster) => new LongCommands(cluster) },
  rewrites: { chance: 0.2, make: (cluster) => new LongReads(cluster) },
  moveLeader: { chance: 0.6, make: leaderMoves },
  /** This comes last, because its counters drop only when the other workloads have ended. */
  tallies: { chance: 1, make: (cluster) => new Tallies(cluster) },
};
