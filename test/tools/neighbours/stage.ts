/** Plays scenarios on a cluster. */
import { setTimeout as delay } from 'node:timers/promises';
import { type Cluster, leaderOf } from '../bench/servers.ts';
import { Neighbour } from './client.ts';
import { type Data, type Size, users } from './data.ts';
import { type LongestTurn, takeLongestTurn } from './iterations.ts';
import type { Scenario } from './scenarios.ts';

/** A scenario that has not been served after this many ms fails. */
const PATIENCE_MS = 180_000;

/** A cluster, and the data that has been written to it. */
export class Stage {
  readonly #cluster: Cluster;
  readonly #size: Size;
  readonly #written = new Set<Data>();
  #port = 0;

  constructor(cluster: Cluster, size: Size) {
    this.#cluster = cluster;
    this.#size = size;
  }

  /** Writes the scenario's data. It must precede each `play`. */
  async prepare({ needs, consumes }: Scenario): Promise<void> {
    if (!this.#written.has(users)) this.#port = (await leaderOf(this.#cluster)).port;
    const client = new Neighbour(this.#port);
    try {
      if (needs && !this.#written.has(needs)) await needs(client, this.#size);
      if (needs) this.#written.add(needs);
      await consumes?.(client, this.#size);
    } finally {
      client.leave();
    }
  }

  /**
   * Plays the scenario against the leader for `ms`, and further until it has been served. Rejects if it never is. Returns
   * the longest iteration of any member meanwhile, or `undefined` if the members are etcd's.
   */
  async play(scenario: Scenario, ms: number): Promise<LongestTurn | undefined> {
    await this.#takeLongestTurn();
    const client = new Neighbour(this.#port);
    const failed = scenario.run(client, this.#size).then(() => new Promise<never>(() => {}));
    const neverServed = client.pause(PATIENCE_MS).then(() => {
      throw new Error(`${scenario.name} was never served: ${client.trouble}`);
    });
    try {
      await Promise.race([Promise.all([client.served, delay(ms)]), failed, neverServed]);
      return await this.#takeLongestTurn();
    } finally {
      client.leave();
    }
  }

  async #takeLongestTurn(): Promise<LongestTurn | undefined> {
    if (!this.#cluster.program.hasV1) return undefined;
    const turns = await Promise.all(this.#cluster.nodes.map(({ pid }) => takeLongestTurn(pid)));
    return {
      cpuMs: Math.max(...turns.map(({ cpuMs }) => cpuMs)),
      workMs: Math.max(...turns.map(({ workMs }) => workMs)),
    };
  }
}
