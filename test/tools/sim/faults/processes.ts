import type { Prng } from '@muster/base';
import type { SimNode } from '../node.ts';
import type { Fault, FaultWorld } from './fault.ts';

const way = (prng: Prng) => prng.pick(['process', 'power'] as const);

/** A rolling restart, as for an upgrade. Each member stops gracefully and may come back with other limits. */
function restartInTurn(nodes: readonly SimNode[], world: FaultWorld): void {
  const [node, ...rest] = nodes;
  const { cluster, prng, after } = world;
  if (!node) return;
  cluster.stop(node, () => {
    after(prng.int(1, 300), () => {
      if (cluster.nodes.includes(node)) cluster.start(node);
      after(prng.int(50, 1500), () => restartInTurn(rest, world));
    });
  });
}

/** Crashes the leader right after it has applied an entry, before the others learn that it is committed. */
function crashWithWrite(leader: SimNode, { cluster, prng, after }: FaultWorld): void {
  const { life } = leader;
  const applied = leader.member?.applied ?? 0;
  const look = (patienceMs: number) => {
    if (leader.life !== life || patienceMs === 0) return;
    if ((leader.member?.applied ?? 0) > applied) cluster.crash(leader, way(prng), 'the leader, with a write');
    else after(1, () => look(patienceMs - 1));
  };
  look(500);
}

export const PROCESS_FAULTS: Readonly<Record<string, Fault>> = {
  crash: ({ cluster, node }) => cluster.crash(node, 'process', 'crash'),
  powerCut: ({ cluster, node }) => cluster.crash(node, 'power', 'power cut'),
  crashLeader: ({ cluster, leader, prng }) => cluster.crash(leader, way(prng), 'the leader crashes'),
  crashLeaderWithWrite: (world) => crashWithWrite(world.leader, world),
  crashAll: ({ cluster, prng }) => {
    for (const node of cluster.nodes) cluster.crash(node, way(prng), 'all crash');
  },
  crashAtStep: ({ node, prng }) => node.life?.process.crashAfter(prng.int(0, 200)),
  stop: ({ cluster, node }) => cluster.stop(node, () => {}),
  rollingRestart: (world) => restartInTurn([...world.cluster.nodes], world),
  pause: ({ node }) => node.life?.process.pause(),
  pauseLeader: ({ leader }) => leader.life?.process.pause(),
  wallJump: ({ node, prng }) => {
    node.wallOffsetMs = prng.int(-3_600_000, 3_600_000);
  },
};
