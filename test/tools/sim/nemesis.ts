import { Prng } from '@muster/base';
import type { SimCluster } from './cluster.ts';
import { FAULTS } from './faults/all.ts';
import { mendDisk } from './faults/disks.ts';
import type { Fault } from './faults/fault.ts';
import { cutOff } from './faults/network.ts';
import type { SimNode } from './node.ts';

/** Mean time after which what a fault did is mended. */
const LASTS_MS = 3000;
const SUPERVISOR_MS = 200;
/** A member is deaf for longer than any election timeout, then hears for long enough to catch up. */
const UNHEARD_MS = 2500;
const HEARD_MS = 500;

/** Injects faults according to the run's weights, and heals them at the end. */
export class Nemesis {
  readonly counts = new Map<string, number>();
  /** Numbers of the injections that took place. */
  readonly injected: number[] = [];
  readonly #cluster: SimCluster;
  readonly #prng: Prng;
  readonly #bag: readonly string[];
  #number = 0;
  #isOver = false;
  #isAllWell = false;
  /** The members that stay faulty while a quorum is healed. */
  #absent: readonly SimNode[] = [];

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#prng = new Prng(`nemesis ${cluster.settings.seed}`);
    const { faults } = cluster.settings;
    this.#bag = Object.entries(faults).flatMap(([name, weight]) =>
      Array.from({ length: weight }, () => name),
    );
  }

  begin(untilMs: number): void {
    const { scheduler, settings } = this.#cluster;
    if (this.#bag.length === 0) return;
    scheduler.at(1 + this.#prng.exponential(settings.faultEveryMs), () => {
      if (this.#cluster.over || scheduler.now >= untilMs) return;
      this.#inject(this.#prng.pick(this.#bag));
      this.begin(untilMs);
    });
    this.#restartSome();
  }

  /** Ends all faults for a quorum and returns its members. Members that it can spare may stay dead or cut off. */
  healQuorum(): readonly SimNode[] {
    this.#isOver = true;
    const { nodes, roster } = this.#cluster;
    const count = this.#prng.pick([0, 1, nodes.length >> 1]);
    const absent = this.#prng.shuffle([...nodes]).slice(0, count);
    // The leader is the worst member to lose.
    const { leader } = this.#cluster;
    if (leader && count > 0 && !absent.includes(leader) && this.#prng.chance(0.5)) absent[0] = leader;
    if (roster.canSpare(absent)) this.#absent = absent;
    this.#heal();
    const way = this.#prng.pick(['dead', 'cut off', 'hard of hearing'] as const);
    for (const node of this.#absent) {
      this.#cluster.note(`m${node.id} stays ${way}`);
      if (way === 'dead') this.#cluster.crash(node, 'process', 'stays away');
      else if (way === 'cut off') cutOff(this.#cluster, node);
      else this.#deafen(node);
    }
    if (new Prng(`interruptions ${this.#cluster.settings.seed}`).chance(0.2)) this.#interrupt();
    this.#keepRunning();
    return nodes.filter((node) => !this.#absent.includes(node));
  }

  healAll(): void {
    this.#absent = [];
    this.#isAllWell = true;
    this.#heal();
  }

  #heal(): void {
    const { network, machines, settings } = this.#cluster;
    network.temper.loss = 0;
    network.heal();
    for (const node of machines) {
      mendDisk(node, settings.writeMs);
      node.life?.process.crashAfter(Number.POSITIVE_INFINITY);
      node.life?.process.resume();
    }
  }

  /**
   * Makes a member almost deaf while the others still hear it. It must neither depose the leader nor lead. A leader is
   * made completely deaf: if it heard a quorum now and then, it would rightly stay and serve badly.
   */
  #deafen(node: SimNode): void {
    const share = node.isLeader ? 1 : this.#prng.pick([0.95, 1]);
    this.#cluster.note(`m${node.id} hears ${share === 1 ? 'nothing' : 'little'}`);
    for (const { id } of this.#cluster.machines) this.#cluster.network.drop(id, node.id, share);
  }

  /**
   * Repeatedly keeps one follower from hearing the leader. Although it is up to date and heard by all, it must not
   * depose a leader that has its quorum.
   */
  #interrupt(): void {
    const { network, nodes, roster, scheduler } = this.#cluster;
    scheduler.at(HEARD_MS, () => {
      if (this.#isAllWell || this.#cluster.over) return;
      const { leader } = this.#cluster;
      const isSpare = (node: SimNode) => node !== leader && roster.canSpare([...this.#absent, node]);
      const deaf = nodes.find((node) => !this.#absent.includes(node) && isSpare(node));
      if (!leader || !deaf) return this.#interrupt();
      this.#cluster.note(`m${deaf.id} does not hear m${leader.id}`);
      network.drop(leader.id, deaf.id, 1);
      scheduler.at(UNHEARD_MS, () => {
        network.drop(leader.id, deaf.id, 0);
        this.#interrupt();
      });
    });
  }

  /** Restarts members like a supervisor, including those that were about to stop when the faults ended. */
  #keepRunning(): void {
    for (const node of this.#cluster.nodes) if (!this.#absent.includes(node)) this.#cluster.start(node);
    this.#cluster.scheduler.at(SUPERVISOR_MS, () => {
      if (!this.#cluster.over) this.#keepRunning();
    });
  }

  #restartSome(): void {
    for (const node of this.#cluster.nodes) {
      if (!node.life && this.#prng.chance(0.4)) this.#cluster.start(node);
      if (node.life?.process.paused && this.#prng.chance(0.4)) node.life.process.resume();
    }
  }

  /** Each injection has its own random stream, so that leaving one out does not change the others. */
  #inject(name: string): void {
    const cluster = this.#cluster;
    const { seed, injections } = cluster.settings;
    const number = ++this.#number;
    if (injections && !injections.includes(number)) return;
    this.injected.push(number);
    const prng = new Prng(`injection ${number} ${seed}`);
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
    const node = prng.pick(cluster.nodes);
    const leader = cluster.leader ?? node;
    cluster.timeline.add(cluster.scheduler.now, `fault ${number}: ${name}`, 'fault');
    const after = (ms: number, run: () => void) => {
      cluster.scheduler.at(ms, () => {
        if (!this.#isOver) run();
      });
    };
    const later = (mend: () => void) => after(prng.exponential(LASTS_MS), mend);
    (FAULTS[name] as Fault)({ cluster, prng, node, leader, later, after });
  }
}
