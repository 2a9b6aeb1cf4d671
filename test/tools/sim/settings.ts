/** What one run is: everything that its seed decides before it begins. */
import { Prng } from '@muster/base';
import type { MemberLimits } from '@muster/member';
import { FAULTS } from './faults/all.ts';
import type { NetworkTemper } from './network.ts';
import { WORKLOADS } from './workloads/all.ts';

export type Settings = {
  readonly seed: number;
  readonly members: number;
  /** Phase one: faults and load. */
  readonly faultMs: number;
  readonly workloads: readonly string[];
  /** Weight of each fault that may happen. */
  readonly faults: Readonly<Record<string, number>>;
  /** Numbers of the injections that take place; all when it is not there. */
  readonly injections?: readonly number[];
  /** Mean time between faults. */
  readonly faultEveryMs: number;
  readonly clients: number;
  readonly keys: number;
  /** Mean time that a client thinks between two calls. */
  readonly thinkMs: number;
  readonly network: NetworkTemper;
  readonly writeMs: number;
  readonly installMs: number;
  readonly flushMs: number;
  readonly segmentBytes: number;
  /** The most by which a clock may run fast or slow. */
  readonly clockDrift: number;
  /** The sets of limits that members start with, which stand in for different releases. */
  readonly limits: readonly Partial<MemberLimits>[];
  /** The share of processes that run the previous release, as during an upgrade or its rollback. */
  readonly formerShare: number;
  /** etcd's flag of this name. */
  readonly strictReconfigCheck: boolean;
  /** How long a turn of the event loop takes in which a long read goes on. */
  readonly turnMs: number;
};

/**
 * Swarm testing (Groce et al., ISSTA 2012): each run leaves out a random part of the faults and of the work and skews
 * the rest, because a fault that is always there hides what another would show.
 */
export function settingsOf(seed: number): Settings {
  const prng = new Prng(`settings ${seed}`);
  const share = prng.pick([0.25, 0.4, 0.6]);
  const faults: Record<string, number> = {};
  for (const name of Object.keys(FAULTS)) {
    const own = new Prng(`fault ${name} ${seed}`);
    if (own.chance(share)) faults[name] = own.pick([1, 1, 3, 8]);
  }
  const workloads = Object.entries(WORKLOADS)
    .filter(([name, { chance }]) => new Prng(`workload ${name} ${seed}`).chance(chance))
    .map(([name]) => name);
  const usual = prng.chance(0.3) ? 5 : 3;
  const own = new Prng(`membership ${seed}`);
  return {
    seed,
    members: workloads.includes('membership') ? own.pick([1, 2, 3, 3, 5]) : usual,
    faultMs: prng.pick([8_000, 15_000, 25_000, 40_000]),
    workloads,
    faults,
    faultEveryMs: prng.pick([400, 1000, 2500, 6000]),
    clients: prng.int(2, 6),
    keys: prng.pick([1, 2, 3, 6]),
    thinkMs: prng.pick([20, 60, 200, 500]),
    network: networkOf(prng),
    writeMs: prng.pick([1, 3, 3, 10]),
    installMs: prng.pick([2, 30, 400]),
    flushMs: prng.pick([5, 50, 300]),
    segmentBytes: prng.pick([4096, 8192, 32_768]),
    clockDrift: prng.chance(0.6) ? 0 : 0.1,
    limits: [limitsOf(prng), limitsOf(prng)],
    formerShare: new Prng(`releases ${seed}`).pick([0, 0, 0, 0.5]),
    strictReconfigCheck: own.chance(0.6),
    turnMs: own.pick([0, 1, 3]),
  };
}

function networkOf(prng: Prng): NetworkTemper {
  const odds = (chance: number, value: number) => (prng.chance(chance) ? value : 0);
  const delayMinMs = prng.pick([0, 1, 1, 5]);
  return {
    delayMinMs,
    delayMaxMs: delayMinMs + prng.pick([0, 1, 4, 30]),
    loss: odds(0.4, prng.pick([0.005, 0.03, 0.1])),
    duplicate: odds(0.4, prng.pick([0.02, 0.1])),
    reorder: odds(0.4, prng.pick([0.02, 0.1])),
    bytesPerMs: prng.pick([100, 1000, 10_000]),
    corruptSnapshot: odds(0.3, 0.3),
    encoded: prng.chance(0.15),
  };
}

function limitsOf(prng: Prng): Partial<MemberLimits> {
  const logEntriesMax = prng.pick([20, 60, 300]);
  return {
    logEntriesMax,
    logCatchUpEntries: prng.int(1, logEntriesMax),
    applyBatchMax: prng.pick([1, 8, 512]),
    // Small limits make even short commands take the paths for large and sliced ones.
    largeFromBytes: prng.pick([60, 64 * 1024]),
    largeBytesMax: prng.pick([1, 1000]),
    applySliceMs: prng.pick([0, 5]),
    readStepWeight: prng.pick([1, 3, 128]),
    proposalBatchMax: prng.pick([1, 4, 1024]),
    pendingMax: prng.pick([8, 10_000]),
    leaseCheckpointMs: prng.pick([1000, 10_000]),
    readIndexRetryMs: prng.pick([200, 500]),
  };
}
