import type { SeedTally } from './seeds.ts';

/** Counts that say how much was tried, in this order; all others follow. */
const FIRST = ['operations', 'of unknown outcome', 'crashes', 'powerCuts', 'elections', 'snapshots'];
const FAULT = 'fault ';

/** Sums up seeds that ran. */
export class Report {
  readonly #totals = new Map<string, number>();
  seeds = 0;
  virtualMs = 0;

  add({ virtualMs, counts }: SeedTally): void {
    this.seeds++;
    this.virtualMs += virtualMs;
    for (const [name, n] of Object.entries(counts)) this.#totals.set(name, (this.#totals.get(name) ?? 0) + n);
  }

  /** `cpuSeconds` covers all threads, so the reported speed is per core. */
  text(cpuSeconds: number): string {
    const rest = [...this.#totals.keys()].filter((name) => !FIRST.includes(name));
    const faults = rest.filter((name) => name.startsWith(FAULT)).sort();
    const others = rest.filter((name) => !name.startsWith(FAULT)).sort();
    const lines = [...FIRST, ...others, ...faults].map(
      (name) => `${name.padEnd(26)} ${this.#totals.get(name) ?? 0}`,
    );
    const speed = Math.round(this.virtualMs / 1000 / cpuSeconds);
    return [
      `${'simulated hours'.padEnd(26)} ${(this.virtualMs / 3_600_000).toFixed(2)}`,
      ...lines,
      `${this.seeds} seeds, ${speed} simulated cluster-seconds a second on one core`,
    ].join('\n');
  }
}
