/** Writers of keys that are written once, who remember what was acknowledged. */
import { putKey, readAll } from '../../../support/etcd-json.ts';
import type { Cluster } from '../cluster.ts';
import { wait } from './pace.ts';

const TIMEOUT_MS = 4_000;
const PAUSE_MS = 15;
const SULK_MS = 60;

export class AckLog {
  readonly prefix: string;
  /** Key to value. */
  readonly acknowledged = new Map<string, string>();
  newestRevision = 0;
  readonly #cluster: Cluster;
  readonly #workers: Promise<void>[];
  #next = 0;
  #running = true;

  constructor(cluster: Cluster, prefix: string, width: number) {
    this.#cluster = cluster;
    this.prefix = prefix;
    this.#workers = Array.from({ length: width }, () => this.#work());
  }

  async stop(): Promise<void> {
    this.#running = false;
    await Promise.all(this.#workers);
  }

  /** Every acknowledged key is on every member, with its value, written once. */
  async check(): Promise<void> {
    const { machines, report } = this.#cluster;
    for (const machine of machines) {
      const found = await readAll(machine.clientUrl, this.prefix);
      const wrong = [...this.acknowledged].filter(([key, value]) => found.get(key)?.value !== value);
      const twice = [...found].filter(([, { version }]) => version !== 1);
      if (wrong.length > 0) {
        const words = wrong
          .slice(0, 5)
          .map(([key, value]) => `${key}=${value} found ${found.get(key)?.value}`);
        report.violated(
          'durability',
          `${wrong.length} acknowledged keys are gone from ${machine.member}: ${words}`,
        );
      }
      if (twice.length > 0) {
        const words = twice.slice(0, 5).map(([key, { version }]) => `${key} ${version} times`);
        report.violated('durability', `written more than once on ${machine.member}: ${words}`);
      }
    }
  }

  async #work(): Promise<void> {
    while (this.#running) {
      const n = this.#next++;
      const key = `${this.prefix}${n}`;
      const { machines, report } = this.#cluster;
      const { clientUrl } = machines[n % machines.length] as (typeof machines)[number];
      try {
        const revision = await putKey(clientUrl, key, `value-${n}`, TIMEOUT_MS);
        this.acknowledged.set(key, `value-${n}`);
        this.newestRevision = Math.max(this.newestRevision, revision);
        report.count('unique writes acknowledged');
        await wait(PAUSE_MS);
      } catch {
        report.count('unique writes failed or unknown');
        await wait(SULK_MS);
      }
    }
  }
}
