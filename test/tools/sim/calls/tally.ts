/** Counts the calls of one run or of many, and the excuses that they needed. */
import type { Excuses } from './excuses.ts';

/** The heading of the excuses for failed calls. The other excuses stand under the invariant that they waive. */
export const FAILED = 'failed';

export class Tally {
  calls = 0;
  failures = 0;
  /** The calls of the healed phases. */
  healedCalls = 0;
  /** The uses of each excuse, by heading and name. */
  readonly #uses = new Map<string, Map<string, number>>();

  /** Returns whether one of the excuses applies, and counts it. */
  excuse<Case>(heading: string, excuses: Excuses<Case>, it: Case): boolean {
    const uses = this.#uses.get(heading) ?? new Map<string, number>();
    this.#uses.set(heading, uses);
    // An excuse that was considered but never needed shows with 0.
    for (const name in excuses) uses.set(name, uses.get(name) ?? 0);

    const name = Object.keys(excuses).find((candidate) => excuses[candidate]?.(it));
    if (name) uses.set(name, (uses.get(name) as number) + 1);
    return name !== undefined;
  }

  describe(): string {
    const { calls, failures, healedCalls } = this;
    const ofFailures = this.#uses.get(FAILED) ?? new Map<string, number>();
    const excused = [...ofFailures.values()].reduce((sum, count) => sum + count, 0);

    return [
      `${calls} calls, ${healedCalls} of them in healed phases`,
      `${failures} calls failed (${formatShare(failures, calls)}), and ${formatShare(excused, failures)} of those were excused:`,
      ...[...ofFailures].map(([name, count]) =>
        formatRow(count, `${name} (${formatShare(count, failures)})`),
      ),
      'other invariants were waived this often:',
      ...this.listWaivers(),
    ].join('\n');
  }

  /** Returns a row for each excuse that waives an invariant. */
  listWaivers(): string[] {
    const others = [...this.#uses].filter(([heading]) => heading !== FAILED);
    return others.flatMap(([heading, uses]) =>
      [...uses].map(([name, count]) => formatRow(count, `${heading}: ${name}`)),
    );
  }
}

const formatShare = (part: number, whole: number) => `${((100 * part) / (whole || 1)).toFixed(2)} %`;
const formatRow = (count: number, text: string) => `${String(count).padStart(9)}  ${text}`;
