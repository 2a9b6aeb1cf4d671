/** Faults at random times out of a seed, one after the other and now and then two at once. */
import { Prng } from '@muster/base';
import type { Cluster } from './cluster.ts';
import { DISK_FAULTS } from './faults/disk-faults.ts';
import { type Fault, SKIPPED } from './faults/fault.ts';
import { MAINTENANCE } from './faults/maintenance.ts';
import { NETWORK_FAULTS } from './faults/network-faults.ts';
import { PROCESS_FAULTS } from './faults/process-faults.ts';
import { wait } from './workloads/pace.ts';

export const FAULTS: Readonly<Record<string, Fault>> = {
  ...NETWORK_FAULTS,
  ...PROCESS_FAULTS,
  ...DISK_FAULTS,
  ...MAINTENANCE,
};

/** Mean pause between two faults of one lane. */
const PAUSE_MS = 1_200;
/** A fault that would be taken back at once shows nothing. */
const LEAST_MS = 1_500;
/** Part of the kinds that a round leaves out: what is rare among all faults is frequent among few. */
const LEFT_OUT = 0.35;
/** A lane beside the first one injects this often. */
const SECOND_LANE = 0.5;

export class Nemesis {
  readonly #cluster: Cluster;
  readonly #kinds: readonly string[];
  #count = 0;

  /** `kinds`: the names of faults to choose from. */
  constructor(cluster: Cluster, kinds: readonly string[]) {
    this.#cluster = cluster;
    this.#kinds = kinds;
  }

  /** Injects until the time is over; resolves when everything has been taken back. */
  async run(prng: Prng, ms: number): Promise<void> {
    const end = performance.now() + ms;
    const kept = this.#kinds.filter(() => !prng.chance(LEFT_OUT));
    const kinds = kept.length > 0 ? kept : this.#kinds;
    this.#cluster.report.note(`faults of this round: ${kinds.join(' ')}`);
    const [one, other] = [prng.uint64(), prng.uint64()];
    await Promise.all([this.#lane(one, kinds, end, 1), this.#lane(other, kinds, end, SECOND_LANE)]);
  }

  /** One fault of this kind, now. `hold` as in the fault's own context, without an end. */
  async inject(kind: string, prng: Prng, end = Number.POSITIVE_INFINITY): Promise<void> {
    const { report } = this.#cluster;
    const number = ++this.#count;
    const fault = FAULTS[kind];
    if (!fault) throw new Error(`no fault ${kind}; expected ${Object.keys(FAULTS).join(', ')}`);
    const note = (text: string) => report.note(`#${number} ${kind}: ${text}`);
    const hold = (ms: number) => wait(Math.max(0, Math.min(ms, end - performance.now())));
    const over = () => performance.now() >= end;
    const felt = await fault({ cluster: this.#cluster, prng, hold, over, note }).catch((error: Error) => {
      report.violated('fault', `#${number} ${kind} failed: ${error.stack}`);
      return SKIPPED;
    });
    if (felt === SKIPPED) {
      report.fault(kind, 'skipped');
      note('skipped');
      return;
    }
    report.fault(kind, 'injected');
    if (felt !== undefined) report.fault(kind, 'bitten');
    note(felt === undefined ? 'over, and nobody felt it' : `over: ${felt}`);
  }

  async #lane(seed: bigint, kinds: readonly string[], end: number, chance: number): Promise<void> {
    const prng = new Prng(String(seed));
    while (performance.now() < end) {
      await wait(Math.min(prng.exponential(PAUSE_MS), Math.max(0, end - performance.now())));
      if (performance.now() >= end - LEAST_MS) return;
      if (!prng.chance(chance)) {
        await wait(PAUSE_MS);
        continue;
      }
      await this.inject(prng.pick(kinds), new Prng(String(prng.uint64())), end);
    }
  }
}
