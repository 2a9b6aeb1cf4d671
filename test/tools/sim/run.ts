import { utf8 } from '@muster/base';
import type { Member } from '@muster/member';
import { SimClient } from './client.ts';
import { SimCluster } from './cluster.ts';
import { Nemesis } from './nemesis.ts';
import type { SimNode } from './node.ts';
import type { Reduction } from './reduction.ts';
import { type Settings, settingsOf } from './settings.ts';
import { Timeline } from './timeline.ts';
import { Violation } from './violation.ts';
import type { End, Workload, WorkloadMaker } from './workload.ts';
import { WORKLOADS } from './workloads/all.ts';

/** Once all faults are over, everything must be well again within so many milliseconds. */
const RECOVERY_MS = 30_000;
/** Once a quorum is healed, one leader must stay in office this long. */
const STAYS_MS = 5000;
const LOOK_MS = 1000;

export type RunResult = {
  readonly seed: number;
  readonly violation: Violation | undefined;
  readonly timeline: readonly string[];
  /** The lines of it that matter most. */
  readonly story: readonly string[];
  /** Numbers of the faults that were put in. */
  readonly injected: readonly number[];
  readonly virtualMs: number;
  readonly counts: Readonly<Record<string, number>>;
};

/**
 * Runs one seed: first faults under load, then a quorum is healed and must serve within a time limit, then all members
 * are healed and must converge. `left` overrides settings to leave parts out.
 */
export async function runSeed(seed: number, timeline = false, left: Reduction = {}): Promise<RunResult> {
  return new Run({ ...settingsOf(seed), ...left }, timeline).run();
}

class Run {
  readonly #settings: Settings;
  readonly #timeline: Timeline;
  readonly #cluster: SimCluster;
  readonly #nemesis: Nemesis;
  readonly #workloads: readonly Workload[];
  readonly #operator: SimClient;
  /** Hash of the whole state as of an applied index. */
  readonly #hashes = new Map<number, { readonly id: bigint; readonly hash: number | string }>();
  #looks = 0;

  constructor(settings: Settings, timeline: boolean) {
    this.#settings = settings;
    this.#timeline = new Timeline(timeline);
    this.#cluster = new SimCluster(settings, this.#timeline);
    this.#nemesis = new Nemesis(this.#cluster);
    this.#operator = new SimClient(this.#cluster, 'operator');
    this.#workloads = settings.workloads.map((name) =>
      (WORKLOADS[name] as WorkloadMaker).make(this.#cluster),
    );
  }

  async run(): Promise<RunResult> {
    const { faultMs } = this.#settings;
    for (const workload of this.#workloads) workload.begin(faultMs);
    this.#nemesis.begin(faultMs);
    this.#look();
    await this.#until(faultMs, () => false);
    if (!this.#cluster.over) await this.#recover();
    return this.#result();
  }

  async #recover(): Promise<void> {
    const cluster = this.#cluster;
    const startMs = cluster.scheduler.now;
    const well = this.#nemesis.healQuorum();
    cluster.timeline.add(startMs, `faults are over for ${well.map(({ id }) => `m${id}`)}`, 'fault');
    await this.#demand('a quorum elects a leader', () => this.#cluster.leader !== undefined);
    let isServed = false;
    this.#write(well, () => {
      isServed = true;
    });
    await this.#demand('a quorum answers a write', () => isServed);
    await this.#demand('a quorum keeps its leader', this.#staying());
    if (cluster.over) return;
    this.#nemesis.healAll();
    cluster.timeline.add(cluster.scheduler.now, 'all faults are over', 'fault');
    await this.#demand('a leader is elected', () => cluster.leader !== undefined);
    const members = cluster.nodes;
    const isEven = () =>
      members.every((node) => node.member) && new Set(members.map((node) => node.member?.applied)).size === 1;
    // Check this before the next write, which would help the leader notice lagging members.
    await this.#demand('those who stayed away catch up', isEven);
    let last: Pick<End, 'kvs' | 'readAt'> | undefined;
    this.#readAll((found) => {
      last = found;
    });
    await this.#demand('a write and a read are answered', () => last !== undefined);
    await this.#demand('all members apply all there is', isEven);
    const revision = members[0]?.member?.machine.currentRevision ?? 0;
    const end: End = { kvs: [], readAt: 0, ...last, revision };
    const isSettled = () => this.#workloads.every((workload) => workload.settled?.(end) ?? true);
    await this.#demand('clients see all there is', isSettled);
    if (cluster.over) return;
    cluster.note(`well again after ${cluster.scheduler.now - startMs} ms`);
    this.#check(() => {
      for (const workload of this.#workloads) workload.check?.(end);
      for (const node of members) this.#compareHash(node.id);
    });
  }

  /** Returns a check that one leader has lasted a while. Faulty members must not keep deposing it. */
  #staying(): () => boolean {
    const { scheduler } = this.#cluster;
    let leads = '';
    let sinceMs = scheduler.now;
    return () => {
      const { leader } = this.#cluster;
      const now = leader ? `${leader.id} in ${leader.member?.soft.term}` : '';
      if (now !== leads) sinceMs = scheduler.now;
      leads = now;
      return leader !== undefined && scheduler.now - sinceMs >= STAYS_MS;
    };
  }

  /** Writes through one of `nodes`, and retries until it succeeds. */
  #write(nodes: readonly SimNode[], done: () => void): void {
    const operator = this.#operator;
    const running = nodes.filter((node) => node.member);
    operator.call(
      operator.prng.pick(running.length > 0 ? running : nodes),
      4000,
      (api) => api.put({ key: utf8('quorum'), value: new Uint8Array(1) }),
      (outcome) => {
        if (outcome.type === 'ok') done();
        else operator.later(50, () => this.#write(nodes, done));
      },
    );
  }

  /** Writes, then reads all keys, and retries until both succeed. */
  #readAll(done: (found: Pick<End, 'kvs' | 'readAt'>) => void): void {
    // Client calls may still be in flight and finish after this read.
    for (const workload of this.#workloads) workload.mark?.();
    const nul = new Uint8Array(1);
    this.#operator.call(
      this.#operator.pickNode(),
      4000,
      async (api) => {
        await api.put({ key: utf8('last'), value: nul });
        return api.range({ key: nul, rangeEnd: nul });
      },
      (outcome) => {
        if (outcome.type === 'ok') {
          done({ kvs: outcome.value.kvs, readAt: outcome.value.header.revision as number });
        } else this.#operator.later(50, () => this.#readAll(done));
      },
    );
  }

  async #demand(what: string, holds: () => boolean): Promise<void> {
    const { scheduler } = this.#cluster;
    if (this.#cluster.over) return;
    const met = await this.#until(scheduler.now + RECOVERY_MS, holds);
    if (met || this.#cluster.over) return;
    for (const node of this.#cluster.nodes) this.#cluster.note(standing(node));
    this.#cluster.fail(new Violation('liveness', `not within ${RECOVERY_MS} ms: ${what}`));
  }

  #until(ms: number, holds: () => boolean): Promise<boolean> {
    return this.#cluster.scheduler.run(ms, () => this.#cluster.over || holds());
  }

  /** Now and then the whole state of each member is compared with what others had at the same index. */
  #look(): void {
    this.#cluster.scheduler.at(LOOK_MS, () => {
      if (this.#cluster.over) return;
      this.#check(() => {
        for (const node of this.#comparable()) this.#compareHash(node.id);
      });
      this.#look();
    });
  }

  /**
   * Picks up to two members at the same applied index, different ones each time. Sampling is enough: a hash is
   * expensive, and a divergence lasts long.
   */
  #comparable(): SimNode[] {
    const running = this.#cluster.running();
    const first = running[++this.#looks % running.length];
    if (!first) return [];
    const { applied } = first.member as Member;
    if (this.#hashes.has(applied)) return [first];
    const other = running.find((node) => node !== first && node.member?.applied === applied);
    return other ? [first, other] : [];
  }

  #compareHash(id: bigint): void {
    const member = this.#cluster.node(id)?.member;
    if (!member || member.applied === 0) return;
    const known = this.#hashes.get(member.applied);
    const hash = hashStore(member);
    if (known && known.hash !== hash) {
      throw new Violation('store-hash', `m${id} and m${known.id} differ at entry ${member.applied}`);
    }
    this.#hashes.set(member.applied, { id, hash });
  }

  #check(run: () => void): void {
    if (this.#cluster.over) return;
    try {
      run();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      this.#cluster.fail(error);
    }
  }

  #result(): RunResult {
    const cluster = this.#cluster;
    const network = { ...cluster.network.counts };
    const faults = Object.fromEntries([...this.#nemesis.counts].map(([name, n]) => [`fault ${name}`, n]));
    for (const node of cluster.nodes) node.life?.process.kill();
    return {
      seed: this.#settings.seed,
      violation: cluster.violation,
      timeline: this.#timeline.lines(),
      story: this.#timeline.story(),
      injected: this.#nemesis.injected,
      virtualMs: cluster.scheduler.now,
      counts: {
        ...Object.assign({}, ...this.#workloads.map((workload) => workload.counts?.())),
        ...cluster.counts,
        ...network,
        ...faults,
      },
    };
  }
}

/** A hash reads every record, so it may be the first to meet a damaged one. */
function hashStore({ id, machine }: Member): number | string {
  try {
    return machine.storeHash();
  } catch (error) {
    throw new Violation('store-hash', `the state of m${id} cannot be read: ${(error as Error).message}`);
  }
}

function standing(node: SimNode): string {
  const { member } = node;
  if (!member) return `m${node.id} does not run`;
  const { role, term, leader, commit, applied, lastIndex, peers } = member.raft.status();
  const views = peers
    .map((peer) => `; m${peer.id}: ${peer.state} match ${peer.match}, next ${peer.next}`)
    .join('');
  const disk = member.diskFull === undefined ? '' : `, ${member.diskFull}`;
  return `m${node.id} is ${role} of term ${term}, leader ${leader}: commit ${commit}, applied ${applied}, last ${lastIndex}${disk}${views}`;
}
