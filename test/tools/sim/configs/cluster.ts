/** Three servers with the real `Configs`, of which one is the leader. They crash, are cut off, and are restored from a backup. */

import { MemoryBudget } from '@muster/admission';
import { Configs } from '@muster/configs';
import { type QueryPeers, Registry } from '@muster/registry';
import type { TrialEvaluator } from '../../../../packages/configs/src/harm/trial.ts';
import { inlineWorker } from '../../../../packages/configs/test/inline-worker.ts';
import type { Oracle } from './oracle.ts';
import type { SimReader } from './reader.ts';
import { LEADERLESS_MS, SimStore } from './store.ts';
import type { World } from './world.ts';

const SILENT = { debug() {}, info() {}, warn() {}, error() {} };
/** A member gives up on another's answer after this time. */
const ANSWER_MS = 500;
/** A leader that is cut off takes itself for the leader for this long. */
const STEP_DOWN_MS = 1500;

/** One process of a member. */
export class Server {
  readonly name: string;
  /** The store's generation. */
  readonly generation: number;
  readonly registry: Registry;
  readonly configs: Configs;
  /** The readers that are connected, or are connecting. */
  readonly readers = new Set<SimReader>();
  isAlive = true;
  /** Until when it is cut off from the other servers. Its readers still reach it. */
  awayUntilMs = -1;
  awaySinceMs = -1;
  leadsUntilMs = -1;
  readonly #world: World;
  readonly #cluster: Cluster;

  constructor(world: World, cluster: Cluster, name: string) {
    this.#world = world;
    this.#cluster = cluster;
    this.name = name;
    this.generation = cluster.store.generation;

    const isAlive = () => this.isAlive;
    const clock = world.createClock(world.prng.int(-200, 200), isAlive);
    const api = cluster.store.connect(isAlive, () => this.isServed());
    const queryPeers: QueryPeers = (question) => this.#queryPeers(question);
    const context = { api, clock, prng: world.prng, log: SILENT, budget: new MemoryBudget() };

    this.registry = new Registry({ ...context, isMember: true, queryPeers });
    this.configs = new Configs({
      registry: this.registry,
      worker: inlineWorker,
      identify: async () => undefined,
      evaluator: cluster.evaluator,
    });

    const { signal } = new AbortController();
    this.configs.follow(() => cluster.leader === this || world.nowMs < this.leadsUntilMs, signal);
  }

  get isReachable(): boolean {
    return this.isAlive && this.#world.nowMs >= this.awayUntilMs;
  }

  isServed(): boolean {
    return this.isReachable && this.#cluster.leader !== undefined;
  }

  dropReaders(): void {
    for (const reader of [...this.readers]) reader.loseConnection('dropped');
  }

  #queryPeers(question: Uint8Array) {
    const world = this.#world;
    const ask = (other: Server) =>
      new Promise<Uint8Array | undefined>((resolve) => {
        const deliver = (answer?: Uint8Array) => this.isAlive && resolve(answer);
        const send = (run: () => void) =>
          this.isReachable && other.isReachable && world.after(world.drawLatencyMs(), run);

        world.after(other.isAlive ? ANSWER_MS : 0, deliver);
        send(async () => {
          const answer = other.isAlive ? await other.registry.answerMember(question) : undefined;
          send(() => deliver(answer));
        });
      });

    const others = this.#cluster.servers.filter(({ name }) => name !== this.name);
    return Promise.all(
      others.map(async (other) => ({
        server: `member ${other.name}`,
        isMember: true,
        answer: await ask(other),
      })),
    );
  }
}

export class Cluster {
  readonly store: SimStore;
  readonly servers: Server[] = [];
  leader: Server | undefined;
  readonly #world: World;
  readonly #oracle: Oracle;

  /** Finds harm where an instance uses a value with which its calls fail. `packages/configs/src/harm` has a simulator of its own. */
  readonly evaluator: TrialEvaluator = {
    rank: async (_, instances) =>
      this.#world.prng.shuffle([...instances]).map((id) => ({ id, isSeen: true })),
    evaluate: async ({ instances, overtimeMs }) => {
      const isErring = ({ program, isErring }: SimReader) => isErring && instances.includes(program.name);
      if (this.#oracle.living.some(isErring))
        return { verdict: 'harm', reason: 'calls fail', calls: 1, errors: 1 };

      return { verdict: overtimeMs < 0 ? 'wait' : 'fine', reason: 'no calls fail', calls: 1, errors: 0 };
    },
  };

  constructor(world: World, oracle: Oracle) {
    this.#world = world;
    this.#oracle = oracle;
    this.store = new SimStore(world, (event) => oracle.onEvent(event));
    for (const name of ['m1', 'm2', 'm3']) this.servers.push(new Server(world, this, name));
    this.leader = world.prng.pick(this.servers);
  }

  get isHealthy(): boolean {
    return this.#world.nowMs >= this.store.fullUntilMs && this.servers.every((server) => server.isServed());
  }

  /** Prefers the leader. */
  pickVictim(): Server {
    return this.#world.prng.pick([...this.servers, this.leader ?? (this.servers[0] as Server)]);
  }

  crash(server: Server, forMs: number): void {
    const world = this.#world;
    if (!server.isAlive) return;

    world.note(`${server.name} crashes for ${forMs} ms`);
    if (server.isReachable) server.awaySinceMs = world.nowMs;
    server.isAlive = false;
    server.awayUntilMs = world.nowMs + forMs;
    this.#review();
    server.dropReaders();

    world.after(forMs, () => {
      world.note(`${server.name} starts`);
      this.servers[this.servers.indexOf(server)] = new Server(world, this, server.name);
      this.#review();
    });
  }

  cutOff(server: Server, forMs: number): void {
    const world = this.#world;
    if (!server.isReachable) return;

    world.note(`${server.name} is cut off for ${forMs} ms`);
    server.awaySinceMs = world.nowMs;
    server.awayUntilMs = world.nowMs + forMs;
    if (server === this.leader) server.leadsUntilMs = world.nowMs + STEP_DOWN_MS;
    this.#review();
    world.after(forMs, () => this.#review());
  }

  fill(forMs: number): void {
    this.#world.note(`the store is full for ${forMs} ms`);
    this.store.fullUntilMs = this.#world.nowMs + forMs;
  }

  restartAll(afterMs: number): void {
    for (const server of this.servers) this.crash(server, afterMs + this.#world.prng.int(0, 500));
  }

  restore(backup: ReturnType<SimStore['backUp']>): void {
    this.#world.note('the store is restored');
    this.restartAll(2000);
    this.#oracle.onRestore(backup.at(-1)?.kv.modRevision ?? 0);
    this.store.restore(backup);
  }

  /** Elects a leader if a majority needs one. A member that stays without a leader ends its subscriptions. */
  #review(): void {
    const world = this.#world;
    const listVoters = () => this.servers.filter(({ isReachable }) => isReachable);
    if (!this.leader?.isReachable || listVoters().length < 2) this.leader = undefined;

    world.after(world.prng.int(1000, 2000), () => {
      if (this.leader || listVoters().length < 2) return;
      this.leader = world.prng.pick(listVoters());
      this.#oracle.leaderlessAtMs = world.nowMs;
      world.note(`${this.leader.name} leads`);
    });
    world.after(LEADERLESS_MS, () => {
      for (const server of this.servers) if (!server.isServed()) server.dropReaders();
    });
  }
}
