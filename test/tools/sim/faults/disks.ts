import type { SimNode } from '../node.ts';
import type { Fault, FaultWorld } from './fault.ts';

/** Ends all faults of a disk. `writeMs` is the longest that a write may take. */
export function mendDisk(node: SimNode, writeMs: number): void {
  const { temper } = node.disk;
  temper.full = false;
  temper.failing = 0;
  temper.misdirected = 0;
  temper.writeMs = writeMs;
  node.engine.stuck = false;
}

/** A fault of one member's disk that is over some time later. */
function passing(worsen: Fault): Fault {
  return (world) => {
    worsen(world);
    world.later(() => mendDisk(world.node, world.cluster.settings.writeMs));
  };
}

/** Crashes the member some time later, unless the fault phase is over by then. */
function crashLater({ cluster, node, prng, later }: FaultWorld, why: string): void {
  const way = prng.pick(['process', 'power'] as const);
  later(() => {
    if (cluster.scheduler.now < cluster.settings.faultMs) cluster.crash(node, way, why);
  });
}

/** Damages a member's data if the cluster can afford to lose it, and crashes the member sooner or later. */
function damaging(damage: (node: SimNode) => boolean): Fault {
  return (world) => {
    const { cluster, node, prng } = world;
    // If the log is being read right now, it would be unclear whether this start saw the damage.
    const isOpening = node.life !== undefined && node.member === undefined;
    if (isOpening || !cluster.roster.mayLose(node) || !damage(node)) return;
    node.harm = 'damaged';
    cluster.note(`the disk of m${node.id} is not to be trusted`);
    if (prng.chance(0.5)) crashLater(world, 'on a damaged disk');
    else node.life?.process.crashAfter(prng.int(0, 200));
  };
}

/** The member finds its disk empty, or a part of it, when it is started again. */
function loseData({ cluster, node, prng }: FaultWorld): void {
  if (!cluster.roster.mayLose(node) || !cluster.isKnownForGood(node)) return;
  cluster.wipe(node, prng.pick(['all', 'all', 'log', 'data']));
}

export const DISK_FAULTS: Readonly<Record<string, Fault>> = {
  fullDisk: passing(({ node }) => {
    node.disk.temper.full = true;
  }),
  slowDisk: passing(({ node, prng }) => {
    node.disk.temper.writeMs = prng.pick([50, 400]);
  }),
  failingDisk: passing(({ node }) => {
    node.disk.temper.failing = 0.1;
  }),
  wipe: loseData,
  tornWrite: (world) => {
    const { cluster, node, prng } = world;
    const { scheduler, settings } = cluster;
    const spring = () => {
      if (scheduler.now >= settings.faultMs) return;
      scheduler.at(0, () => cluster.crash(node, 'power', 'while it writes'));
      crashLater(world, 'some time after a torn write');
    };
    // A torn write matters most near the end of a segment, where its remains show at the second restart.
    node.disk.trap = { bytesMin: prng.pick([0, 200, 500]), partMin: prng.pick([0, 0.7]), spring };
  },
  rottenLog: damaging((node) => node.disk.rot('.wal')),
  // A snapshot is a copy of what its maker has: nothing is lost with it.
  rottenSnapshot: ({ node }) => void node.disk.rot('.snap'),
  misdirectedWrite: damaging((node) => {
    if (node.member) node.disk.temper.misdirected = 1;
    return node.member !== undefined;
  }),
  stuckEngine: passing(({ node }) => {
    node.engine.stuck = true;
  }),
};
