import type { SimCluster } from '../cluster.ts';
import type { SimNode } from '../node.ts';
import type { Fault, FaultWorld } from './fault.ts';

/** How long to wait for a new leader before giving up. */
const LEADERLESS_MS = 6000;

/** Partitions `apart` from the others. With `holds`, messages are delivered once the partition heals. */
function separate({ cluster, later }: FaultWorld, apart: readonly SimNode[], holds: boolean): void {
  for (const a of apart) {
    for (const b of cluster.nodes) {
      if (apart.includes(b)) continue;
      cluster.network.cut(a.id, b.id, holds);
      cluster.network.cut(b.id, a.id, holds);
    }
  }
  later(() => cluster.network.heal());
}

function minority({ cluster, prng }: FaultWorld): SimNode[] {
  return prng.shuffle([...cluster.nodes]).slice(0, cluster.nodes.length >> 1);
}

/** Returns the leader of the newest term, even if it has committed nothing yet. */
function newestLeader(cluster: SimCluster): SimNode | undefined {
  const leaders = cluster.nodes.filter(({ member }) => member?.isLeader);
  return leaders.sort((a, b) => (b.member?.soft.term ?? 0) - (a.member?.soft.term ?? 0))[0];
}

/**
 * Cuts off each leader just after its election and reconnects the previous one. The logs then end in entries of
 * different terms that only one member or a bare majority has (Raft, figure 8).
 */
function isolateInTurn(world: FaultWorld, rounds: number, before?: SimNode): void {
  const { cluster, prng, after } = world;
  if (rounds === 0) return cluster.network.heal();
  const everyMs = prng.pick([1, 5, 20]);
  const look = (tries: number) => {
    const leader = newestLeader(cluster);
    if (tries === 0) return cluster.network.heal();
    if (!leader || leader === before) return after(everyMs, () => look(tries - 1));
    after(prng.int(0, 12), () => {
      cluster.network.heal();
      if (prng.chance(0.6)) cutOff(cluster, leader);
      else {
        // What it has written goes out to nobody, and is there when it comes back.
        cluster.crash(leader, 'process', 'as soon as it leads');
        after(prng.int(1, 3000), () => cluster.nodes.includes(leader) && cluster.start(leader));
      }
      isolateInTurn(world, rounds - 1, leader);
    });
  };
  look(Math.ceil(LEADERLESS_MS / everyMs));
}

/** Isolates a member in both directions until the network is healed. */
export function cutOff(cluster: SimCluster, node: SimNode): void {
  for (const { id } of cluster.machines) {
    if (id === node.id) continue;
    cluster.network.cut(node.id, id, false);
    cluster.network.cut(id, node.id, false);
  }
}

export const NETWORK_FAULTS: Readonly<Record<string, Fault>> = {
  partition: (world) => separate(world, minority(world), world.prng.chance(0.3)),
  isolateLeader: (world) => separate(world, [world.leader], world.prng.chance(0.3)),
  resetLeader: (world) => {
    separate(world, [world.leader], false);
    world.cluster.network.reset(world.leader.id);
  },
  clog: (world) => separate(world, minority(world), true),
  oneWay: ({ cluster, node, prng, later }) => {
    const other = prng.pick(cluster.nodes);
    if (node !== other) cluster.network.cut(node.id, other.id, prng.chance(0.3));
    later(() => cluster.network.heal());
  },
  slowLink: ({ cluster, node, prng, later }) => {
    cluster.network.slow(node.id, prng.pick(cluster.nodes).id, prng.pick([30, 300]));
    later(() => cluster.network.heal());
  },
  storm: ({ cluster, prng, later }) => {
    const share = prng.pick([0.5, 0.8, 0.9]);
    for (const a of cluster.nodes) for (const b of cluster.nodes) cluster.network.drop(a.id, b.id, share);
    later(() => cluster.network.heal());
  },
  carousel: (world) => isolateInTurn(world, world.prng.int(2, 6)),
  heal: ({ cluster }) => cluster.network.heal(),
};
