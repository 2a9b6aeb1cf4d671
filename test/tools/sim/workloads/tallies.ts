import type { Member } from '@muster/member';
import type { SimCluster } from '../cluster.ts';
import { Violation } from '../violation.ts';
import type { Workload } from '../workload.ts';
import { Calm } from './calm.ts';

const LOOK_MS = 250;
/** The time that a healed cluster gets for requests to time out and for locks to be cleaned up. */
const OVER_WITHIN_MS = 20_000;

/** Checks for leaks: members must hold nothing for finished calls, ended watches or removed members. */
export class Tallies implements Workload {
  readonly #cluster: SimCluster;
  readonly #calm: Calm;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#calm = new Calm(cluster);
  }

  /** Checks the bounded counters throughout the run. */
  begin(): void {
    this.#cluster.scheduler.at(LOOK_MS, () => {
      if (this.#cluster.over) return;
      for (const { id, member } of this.#cluster.running()) if (member) this.#checkBounds(id, member);
      this.begin();
    });
  }

  settled(): boolean {
    const calmMs = this.#calm.lastsMs();
    const left = this.#left();
    if (left !== undefined && calmMs > OVER_WITHIN_MS) {
      this.#cluster.fail(new Violation('memory', `${left}, ${calmMs} ms after all was well`));
    }
    return left === undefined;
  }

  #checkBounds(id: bigint, member: Member): void {
    const { limits } = member;
    const { writes, reads, leaderCalls } = waitingOf(member);
    // The revokes of expired leases have places of their own: a tenth for each of two kinds, and one for the third.
    const writesMax = limits.pendingMax + 2 * Math.ceil(limits.pendingMax / 10) + 1;
    if (writes <= writesMax && reads <= limits.pendingReadsMax && leaderCalls <= limits.forwardedMax) return;
    const text = `m${id} lets ${writes} writes, ${reads} reads and ${leaderCalls} calls to the leader wait`;
    this.#cluster.fail(new Violation('memory', `${text}, more than its limits say`));
  }

  #left(): string | undefined {
    for (const { id, member } of this.#cluster.running()) {
      if (!member) continue;
      const { watchers, groups } = member.hub.stats();
      const members = member.machine.members().length;
      const holds = { ...waitingOf(member), watchers, groups, peers: member.raft.status().peers.length };
      const most = { writes: 0, reads: 0, leaderCalls: 0, watchers: 0, groups: 0, peers: members - 1 };
      for (const [what, held] of Object.entries(holds)) {
        const count = most[what as keyof typeof most];
        if (held > count) return `m${id} holds ${held} ${what} where there can be ${count}`;
      }
    }
    return undefined;
  }
}

/** Counts the requests that wait for their outcome, by kind. */
function waitingOf({ proposer, reads, memberCalls }: Member) {
  return { writes: proposer.pending.size, reads: reads.size, leaderCalls: memberCalls.size };
}
