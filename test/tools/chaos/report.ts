/** What happened, when, and what was wrong about it. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';

/** Names of the oracles, as the simulator has them. */
type Oracle =
  | 'raft'
  | 'linearizability'
  | 'watch'
  | 'lease'
  | 'lock'
  | 'registration'
  | 'store-hash'
  | 'durability'
  | 'memory'
  | 'liveness'
  | 'fatal'
  /** A fault that should have been felt and was not: then the run has shown less than it says. */
  | 'fault';

export type Violation = { readonly oracle: Oracle; readonly text: string };

/** Faults of one kind. */
type FaultCount = { injected: number; bitten: number; skipped: number };

export class Report {
  readonly violations: Violation[] = [];
  readonly faults = new Map<string, FaultCount>();
  /** Everything that is counted, by name. */
  readonly counts = new Map<string, number>();
  readonly #path: string;
  readonly #startedMs = performance.now();
  readonly #print: (line: string) => void;

  constructor(dir: string, print: (line: string) => void) {
    this.#path = join(dir, 'timeline.log');
    this.#print = print;
  }

  note(text: string): void {
    const seconds = ((performance.now() - this.#startedMs) / 1000).toFixed(2).padStart(8);
    const line = `${seconds}  ${text}`;
    appendFileSync(this.#path, `${line}\n`);
    this.#print(line);
  }

  violated(oracle: Oracle, text: string): void {
    this.violations.push({ oracle, text });
    this.note(`VIOLATION (${oracle}) ${text}`);
  }

  count(name: string, by = 1): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + by);
  }

  /** Keeps the largest. */
  peak(name: string, value: number): void {
    this.counts.set(name, Math.max(this.counts.get(name) ?? 0, Math.round(value)));
  }

  fault(kind: string, outcome: keyof FaultCount): void {
    const counts = this.faults.get(kind) ?? { injected: 0, bitten: 0, skipped: 0 };
    counts[outcome]++;
    this.faults.set(kind, counts);
  }

  /** A kind of fault that was injected and never felt is a violation of its own. */
  checkFaults(): void {
    for (const [kind, { injected, bitten }] of this.faults) {
      if (bitten * 2 < injected) {
        this.violated('fault', `${kind} was injected ${injected} times and felt only ${bitten} times`);
      }
    }
  }

  summary(): string {
    const table = (rows: Iterable<readonly [string, string | number]>) =>
      [...rows].map(([name, value]) => `  ${name.padEnd(34)} ${value}`).join('\n');
    const faults = [...this.faults].map(([kind, { injected, bitten, skipped }]) => {
      const rest = skipped === 0 ? '' : `, ${skipped} skipped`;
      return [kind, `${injected} (${bitten} felt${rest})`] as const;
    });
    const byOracle = new Map<string, number>();
    for (const { oracle } of this.violations) byOracle.set(oracle, (byOracle.get(oracle) ?? 0) + 1);
    const found = this.violations.length === 0 ? '  none' : table(byOracle);
    const sorted = <T>(entries: (readonly [string, T])[]) => entries.sort(([a], [b]) => a.localeCompare(b));
    return [
      `counted\n${table(sorted([...this.counts]))}`,
      `faults\n${table(sorted(faults))}`,
      `violations\n${found}`,
    ].join('\n');
  }
}
