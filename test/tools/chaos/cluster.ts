/** The members of a chaos run: who runs where, who leads, and how they are changed as an operator would. */
import type { Prng } from '@muster/base';
import { post } from '../../support/etcd-json.ts';
import { Machine } from './machine.ts';
import { Network } from './network.ts';
import type { Report } from './report.ts';

const CALL_TIMEOUT_MS = 2_000;
const STATUS_TIMEOUT_MS = 700;
const RETRY_MS = 150;
/** After which a supervisor starts what has failed again. */
const RESTART_MS = 1000;
/** A change is refused until the members have been connected for 5 s, and while others of the faults go on. */
const CHANGE_PATIENCE_MS = 45_000;

export type Status = {
  readonly header: { readonly member_id: string; readonly revision: string };
  readonly leader?: string;
  /** Of the same moment as `leader`; the header's term is not. */
  readonly raftTerm: string;
};
type Listed = { readonly ID: string; readonly name?: string; readonly peerURLs: readonly string[] };

export class Cluster {
  readonly machines: readonly Machine[];
  readonly network: Network;
  readonly report: Report;
  /** Newest term that anybody was seen in. */
  term = 0;
  #leaderId = '';
  readonly #leaders = new Map<number, string>();
  readonly #ids = new Map<string, Machine>();
  /** Replacements that ran out of time while other faults went on. */
  readonly #unfinished = new Map<Machine, boolean>();
  #next: number;
  /** Who is asked next: a learner would refuse, and one that is cut off not answer. */
  #turn = 0;
  #ended = false;
  #watching: Promise<void> | undefined;

  private constructor(network: Network, machines: readonly Machine[], report: Report) {
    this.network = network;
    this.machines = machines;
    this.report = report;
    this.#next = machines.length;
  }

  static async start(options: {
    readonly size: number;
    readonly seed: string;
    readonly dir: string;
    readonly report: Report;
  }): Promise<Cluster> {
    const { size, report } = options;
    const network = await Network.start(options.seed, size);
    const machines = Array.from(
      { length: size },
      (_, index) =>
        new Machine({
          index,
          namespace: network.namespace(index),
          address: network.address(index),
          dir: options.dir,
          onUnexpectedEnd: (machine, how) =>
            report.violated('fatal', `${machine.member} ended by itself with ${how}:\n${machine.tail}`),
        }),
    );
    const initial = machines.map((m, i) => `m${i + 1}=${m.peerUrl}`).join(',');
    for (const [i, machine] of machines.entries()) machine.found(`m${i + 1}`, initial, 'new');
    const cluster = new Cluster(network, machines, report);
    await Promise.all(machines.map((machine) => cluster.mustStart(machine)));
    cluster.#watching = cluster.#watch();
    return cluster;
  }

  /** Places of all machines. */
  get places(): readonly number[] {
    return this.machines.map(({ index }) => index);
  }

  get serving(): readonly Machine[] {
    return this.machines.filter(({ serving }) => serving);
  }

  /** Who was last seen leading, where it still runs. */
  get leader(): Machine | undefined {
    const machine = this.#ids.get(this.#leaderId);
    return machine?.running ? machine : undefined;
  }

  /** Machines that nobody else has to do with. */
  get free(): readonly Machine[] {
    return this.serving.filter((machine) => !machine.claimed && !this.#unfinished.has(machine));
  }

  /** One of those: the leader, where it is one and `leading` says so. */
  claim(prng: Prng, leading: boolean): Machine | undefined {
    const { leader, free } = this;
    const machine = leading && leader && free.includes(leader) ? leader : free.length && prng.pick(free);
    if (!machine) return undefined;
    machine.claimed = true;
    return machine;
  }

  async mustStart(machine: Machine): Promise<void> {
    let failed = await machine.start();
    const end = performance.now() + CHANGE_PATIENCE_MS;
    while (machine.foundNobody && performance.now() < end) {
      this.report.count('new members started again, for want of others');
      await new Promise((resolve) => setTimeout(resolve, RESTART_MS));
      failed = await machine.start();
    }
    if (failed === undefined) return;
    this.report.violated('liveness', `${machine.member} did not come up: ${failed}\n${machine.tail}`);
  }

  status(machine: Machine, timeoutMs = STATUS_TIMEOUT_MS): Promise<Status | undefined> {
    return post(machine.clientUrl, '/v3/maintenance/status', {}, timeoutMs).then(
      (answer) => answer as Status,
      () => undefined,
    );
  }

  /** Asks one member after the other until one does it, or `signal` says that there is no more time. */
  async ask<T>(path: string, body: unknown, patienceMs = CHANGE_PATIENCE_MS): Promise<T> {
    const end = performance.now() + patienceMs;
    for (;;) {
      const { serving } = this;
      const machine = serving[this.#turn++ % Math.max(1, serving.length)];
      try {
        if (!machine) throw new Error('no member runs');
        return (await post(machine.clientUrl, path, body, CALL_TIMEOUT_MS)) as T;
      } catch (error) {
        if (performance.now() > end) throw error;
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      }
    }
  }

  /**
   * A member that lost its disk is removed and its machine joins anew with an empty one, as a voter at once or as a
   * learner that is promoted. The member on `machine` must have ended, or be told by its removal.
   */
  async replace(machine: Machine, asLearner: boolean): Promise<void> {
    this.#unfinished.set(machine, asLearner);
    await this.#remove(machine);
    await machine.stop('SIGKILL');
    machine.wipe();
    const name = `m${++this.#next}`;
    const members = await this.#add(machine, asLearner);
    const pairs = members.map((m) => `${m.peerURLs[0] === machine.peerUrl ? name : m.name}=${m.peerURLs[0]}`);
    machine.found(name, pairs.join(','), 'existing');
    await this.mustStart(machine);
    const listed = await this.#listed(machine);
    if (asLearner && listed) await this.#promote(machine, listed.ID);
    this.#unfinished.delete(machine);
  }

  /** Every rule is the faults' own to take back; this sees to it that all members run, and that a change is finished. */
  async restore(): Promise<void> {
    for (const machine of this.machines) {
      if (machine.paused) machine.resume();
      machine.setClock(0);
      machine.unfill();
    }
    const whole = this.machines.filter((machine) => !this.#unfinished.has(machine));
    await Promise.all(whole.map((machine) => this.mustStart(machine)));
    for (const [machine, asLearner] of [...this.#unfinished]) {
      this.report.note(`going on with the replacement of ${machine.member}`);
      await this.replace(machine, asLearner);
    }
  }

  async close(): Promise<void> {
    this.#ended = true;
    await this.#watching;
    await Promise.all(this.machines.map((machine) => machine.stop('SIGKILL')));
    this.network.close();
  }

  async members(): Promise<readonly Listed[]> {
    const { members } = await this.ask<{ members: readonly Listed[] }>('/v3/cluster/member/list', {
      linearizable: true,
    });
    return members;
  }

  async #listed(machine: Machine): Promise<Listed | undefined> {
    return (await this.members()).find(({ peerURLs }) => peerURLs.includes(machine.peerUrl));
  }

  /** A change whose answer was lost may have been made: then the list says so, and asking again would fail for ever. */
  async #remove(machine: Machine): Promise<void> {
    machine.expectEnd();
    await this.#until(`${machine.member} is removed`, async () => {
      const listed = await this.#listed(machine);
      if (!listed) return true;
      await this.ask('/v3/cluster/member/remove', { ID: listed.ID }, 0);
      return false;
    });
  }

  async #add(machine: Machine, isLearner: boolean): Promise<readonly Listed[]> {
    let members: readonly Listed[] = [];
    await this.#until(`a member at ${machine.peerUrl} is added`, async () => {
      members = await this.members();
      if (members.some(({ peerURLs }) => peerURLs.includes(machine.peerUrl))) return true;
      const request = { peerURLs: [machine.peerUrl], isLearner };
      await this.ask('/v3/cluster/member/add', request, 0);
      return false;
    });
    return members;
  }

  async #promote(machine: Machine, ID: string): Promise<void> {
    await this.#until(`${machine.member} is promoted`, async () => {
      const listed = (await this.#listed(machine)) as (Listed & { isLearner?: boolean }) | undefined;
      if (listed?.ID !== ID) throw new Error(`${machine.member} is gone from the list of members`);
      if (listed.isLearner !== true) return true;
      await this.ask('/v3/cluster/member/promote', { ID }, 0);
      return false;
    });
  }

  /** `step` answers whether it is so; what it throws is as good as no. */
  async #until(what: string, step: () => Promise<boolean>): Promise<void> {
    let last: unknown;
    for (const end = performance.now() + CHANGE_PATIENCE_MS; performance.now() < end;) {
      const done = await step().catch((error: unknown) => {
        last = error;
        return false;
      });
      if (done) return;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
    throw new Error(`not in time: ${what}: ${last}`);
  }

  /** Looks at terms and leaders all along: no term has two leaders. */
  async #watch(): Promise<void> {
    while (!this.#ended) {
      await Promise.all(this.serving.map((machine) => this.#look(machine)));
      for (const machine of this.machines) this.report.peak('memory of a member, MiB', machine.memoryMib());
      await new Promise((resolve) => setTimeout(resolve, 250));
    }
  }

  async #look(machine: Machine): Promise<void> {
    const status = await this.status(machine);
    if (!status) return;
    this.#ids.set(status.header.member_id, machine);
    const term = Number(status.raftTerm);
    const { leader } = status;
    if (leader === undefined || leader === '0') return;
    const known = this.#leaders.get(term);
    if (known === undefined) {
      this.#leaders.set(term, leader);
      this.report.count('elections seen');
    } else if (known !== leader) {
      this.report.violated('raft', `two leaders of term ${term}: ${known} and ${leader}`);
    }
    if (term >= this.term) {
      this.term = term;
      this.#leaderId = leader;
    }
  }
}
