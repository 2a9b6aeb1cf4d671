/** What operators and their timers ask for while clients work. */
import { utf8 } from '@muster/base';
import { SimClient } from '../client.ts';
import type { SimCluster } from '../cluster.ts';
import type { Workload } from '../workload.ts';

const EVERY_MS = 1500;
const BULK_EVERY_MS = 60;
const BULK_BYTES_MAX = 1500;
const CALL_MS = 4000;

/** Something that is asked for now and then, and whose answer does not matter. */
class Maintenance implements Workload {
  readonly #client: SimClient;
  readonly #ask: (client: SimClient) => void;
  readonly #everyMs: number;

  constructor(cluster: SimCluster, name: string, ask: (client: SimClient) => void, everyMs = EVERY_MS) {
    this.#client = new SimClient(cluster, name);
    this.#ask = ask;
    this.#everyMs = everyMs;
  }

  begin(untilMs: number): void {
    this.#client.later(this.#everyMs, () => {
      if (this.#client.nowMs >= untilMs) return;
      this.#ask(this.#client);
      this.begin(untilMs);
    });
  }
}

export function compactions(cluster: SimCluster): Workload {
  return new Maintenance(cluster, 'compactions', (client) => {
    const node = client.pickNode();
    const revision = (node.member?.machine.currentRevision ?? 0) - client.prng.int(0, 20);
    if (revision <= 0) return;
    client.call(
      node,
      CALL_MS,
      (api) => api.compact({ revision }),
      () => {},
    );
  });
}

/** Writes values of very different sizes, which varies torn writes and segment boundaries. */
export function bulkWrites(cluster: SimCluster): Workload {
  const write = (client: SimClient) => {
    const isLarge = client.prng.chance(0.3);
    const value = new Uint8Array(client.prng.int(0, isLarge ? BULK_BYTES_MAX : 40)).fill(7);
    client.call(
      client.pickNode(),
      CALL_MS,
      (api) => api.put({ key: utf8(`bulk/${client.prng.int(0, 9)}`), value }),
      () => {},
    );
  };
  return new Maintenance(cluster, 'bulk writes', write, BULK_EVERY_MS);
}

/** Sends bursts of writes to the leader, so that a partition leaves it with a long uncommitted tail. */
export function bursts(cluster: SimCluster): Workload {
  return new Maintenance(cluster, 'bursts', (client) => {
    const node = cluster.leader ?? client.pickNode();
    const count = client.prng.int(3, 30);
    for (let i = 0; i < count; i++) {
      client.call(
        node,
        CALL_MS,
        (api) => api.put({ key: utf8(`burst/${i}`), value: utf8('burst') }),
        () => {},
      );
    }
  });
}

export function leaderMoves(cluster: SimCluster): Workload {
  return new Maintenance(cluster, 'leader moves', (client) => {
    const { leader, nodes } = cluster;
    const targetId = client.prng.pick(nodes).id;
    if (!leader) return;
    client.call(
      leader,
      CALL_MS,
      (api) => api.moveLeader({ targetId }),
      () => {},
    );
  });
}
