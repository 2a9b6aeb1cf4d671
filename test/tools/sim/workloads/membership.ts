import { KvError } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import { SimClient } from '../client.ts';
import type { SimCluster } from '../cluster.ts';
import type { SimNode } from '../node.ts';
import type { Violation } from '../violation.ts';
import type { Workload } from '../workload.ts';

const CALL_MS = 9000;
const LOOK_MS = 500;
const MEMBERS_MAX = 7;
/** Mean time between two things that an operator does. */
const EVERY_MS = 1200;

/** Calls `ask` at a member; `done` gets the error's code, or `undefined` when nobody answered. */
function order(
  client: SimClient,
  node: SimNode,
  ask: (api: EtcdApi) => Promise<unknown>,
  done: (answer: string | undefined) => void,
): void {
  client.call(
    node,
    CALL_MS,
    (api) =>
      ask(api).then(
        () => 'done',
        (error: unknown) => KvError.from(error).code,
      ),
    (outcome) => done(outcome.type === 'ok' ? outcome.value : undefined),
  );
}

function add(client: SimClient, isLearner: boolean, done: (answer: string | undefined) => void): void {
  const { cluster } = client;
  const peerUrls = [`http://10.0.1.${client.prng.int(1, 250)}:2380`];
  const ask = async (api: EtcdApi) => {
    const { member } = await api.memberAdd({ peerUrls, isLearner });
    cluster.scheduler.at(client.prng.int(0, 300), () => cluster.over || cluster.join(member.id));
  };
  order(client, client.pickNode(), ask, done);
}

type ChangeCount = 'members added' | 'members promoted' | 'members removed' | 'URLs changed';

/** Several operators who change the members as they like, through any member, at the same time. */
export class Changes implements Workload {
  readonly #cluster: SimCluster;
  readonly #operators: readonly SimClient[];
  readonly #counts: Record<ChangeCount, number> = {
    'members added': 0,
    'members promoted': 0,
    'members removed': 0,
    'URLs changed': 0,
  };

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    const count = 1 + (cluster.settings.seed % 3);
    this.#operators = Array.from({ length: count }, (_, i) => new SimClient(cluster, `changes ${i}`));
  }

  begin(untilMs: number): void {
    for (const operator of this.#operators) this.#loop(operator, untilMs);
  }

  counts(): Readonly<Record<string, number>> {
    return this.#counts;
  }

  #loop(operator: SimClient, untilMs: number): void {
    operator.later(EVERY_MS, () => {
      if (operator.nowMs < untilMs) this.#act(operator, () => this.#loop(operator, untilMs));
    });
  }

  #act(operator: SimClient, next: () => void): void {
    const { roster } = this.#cluster;
    const { prng } = operator;
    const kind = prng.int(0, 9);
    const count = (what: ChangeCount) => (answer: string | undefined) => {
      if (answer === 'done') this.#counts[what]++;
      next();
    };
    const id = prng.pick(roster.ids);
    const node = operator.pickNode();
    if (kind < 4) {
      if (roster.ids.length >= MEMBERS_MAX) return next();
      add(operator, prng.chance(0.6), count('members added'));
    } else if (kind < 6) {
      const learner = roster.promotable();
      if (learner === undefined) return next();
      order(operator, node, (api) => api.memberPromote({ id: learner }), count('members promoted'));
    } else if (kind < 9) {
      const leaves = prng.chance(0.3) ? (this.#cluster.leader?.id ?? id) : id;
      if (!roster.mayRemove(leaves)) return next();
      roster.leaving.add(leaves);
      order(operator, node, (api) => api.memberRemove({ id: leaves }), count('members removed'));
    } else {
      const peerUrls = [`http://10.0.2.${prng.int(1, 250)}:2380`];
      order(operator, node, (api) => api.memberUpdate({ id, peerUrls }), count('URLs changed'));
    }
  }
}

/**
 * Keeps the machines in line with the membership: starts added members, completes requested removals, and replaces
 * members whose data is lost.
 */
export class Caretaker implements Workload {
  readonly #cluster: SimCluster;
  readonly #client: SimClient;
  /** New members that are still to be added in place of lost ones. */
  #owed = 0;
  #busy = false;
  #replaced = 0;
  #returned = 0;
  #isOver = false;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#client = new SimClient(cluster, 'caretaker');
  }

  begin(untilMs: number): void {
    this.#cluster.scheduler.at(LOOK_MS, () => {
      if (this.#cluster.over) return;
      this.#look();
      this.#returnSome(untilMs);
      this.begin(untilMs);
    });
  }

  /** Whether all members run and have caught up, and all removed ones have exited, even after a restart. */
  settled(): boolean {
    const { nodes, machines, roster } = this.#cluster;
    const isMember = (node: SimNode) => roster.ids.includes(node.id);
    const applied = new Set(nodes.map((node) => node.member?.applied));
    if (this.#busy || this.#owed > 0 || roster.ids.length !== nodes.length || !nodes.every(isMember))
      return false;
    if (applied.size !== 1 || applied.has(undefined) || this.#leaving() !== undefined) return false;
    if (!this.#isOver) {
      this.#isOver = true;
      for (const node of machines) if (node.gone) this.#return(node);
    }
    // A member removed before it received anything has no peers to ask. The real server checks that at startup.
    return machines.every((node) => !node.gone || !node.life || node.member?.applied === 0);
  }

  counts(): Readonly<Record<string, number>> {
    return { 'lost members replaced': this.#replaced, 'removed members started': this.#returned };
  }

  #look(): void {
    const cluster = this.#cluster;
    const { roster } = cluster;
    try {
      roster.audit();
    } catch (error) {
      return cluster.fail(error as Violation);
    }
    for (const id of roster.ids) cluster.join(id);
    for (const node of [...cluster.nodes]) {
      if (node.refused) roster.leaving.add(node.id);
      if (!roster.leaving.has(node.id) || roster.ids.includes(node.id)) continue;
      // While those who stay may need its vote to find out that it was removed, it is kept running.
      if (!node.refused && !roster.canSpare([node])) continue;
      if (node.refused) this.#owed++;
      cluster.dismiss(node);
    }
    if (!this.#busy) this.#work();
  }

  #leaving(): bigint | undefined {
    const { roster } = this.#cluster;
    return roster.ids.find((id) => roster.leaving.has(id));
  }

  #work(): void {
    const { roster } = this.#cluster;
    const leaves = this.#leaving();
    if (leaves === undefined && this.#owed === 0) return;
    this.#busy = true;
    const finish = () => {
      this.#busy = false;
    };
    if (leaves !== undefined) {
      // Avoid the leaving member, which may exit before it responds.
      const staying = this.#cluster.running().filter(({ id }) => !roster.leaving.has(id));
      const node = staying.length > 0 ? this.#client.prng.pick(staying) : this.#client.pickNode();
      return order(this.#client, node, (api) => api.memberRemove({ id: leaves }), finish);
    }
    add(this.#client, false, (answer) => {
      finish();
      if (answer !== 'done') return;
      this.#owed--;
      this.#replaced++;
    });
  }

  /** Somebody who has not heard of it starts a removed member again. */
  #returnSome(untilMs: number): void {
    if (this.#client.nowMs >= untilMs || !this.#client.prng.chance(0.1)) return;
    const gone = this.#cluster.machines.filter((node) => node.gone);
    if (gone.length > 0) this.#return(this.#client.prng.pick(gone));
  }

  #return(node: SimNode): void {
    // A member without its data would start as a new one.
    if (node.life || node.harm) return;
    this.#returned++;
    this.#cluster.start(node);
  }
}
