import { relative } from 'node:path';
import type { TestEvent } from 'node:test/reporters';
import { ROOT } from '../../../apps/dev/src/repository.ts';
import { groupOrFile } from './groups.ts';

/** Collects what a reader needs at the end of a long run: the time of each file, what was skipped, and what failed. */
export class Summary {
  readonly failures: string[] = [];
  readonly #skipped: string[] = [];
  readonly #durations: { readonly file: string; readonly ms: number }[] = [];
  #passed = 0;

  add({ type, data }: TestEvent): void {
    if (type !== 'test:summary' && type !== 'test:pass' && type !== 'test:fail') return;
    const file = groupOrFile(relative(ROOT, data.file ?? ROOT));
    if (type === 'test:summary') {
      if (file.endsWith('.test.ts')) this.#durations.push({ file, ms: data.duration_ms });
      return;
    }
    // The files that share a group's process are suites of that process.
    if (data.details.type === 'suite' && data.nesting === 0 && data.name.endsWith('.test.ts'))
      this.#durations.push({ file: data.name, ms: data.details.duration_ms });
    if (type === 'test:fail') {
      const { failureType } = data.details.error as { failureType?: string };
      if (failureType !== 'subtestsFailed') this.failures.push(`${file}: ${data.name}`);
    } else if (data.skip)
      this.#skipped.push(`${file}: ${data.name}${data.skip === true ? '' : ` (${data.skip})`}`);
    else if (data.details.type !== 'suite' && data.name !== file) this.#passed++;
  }

  toString(): string {
    const times = this.#durations
      .toSorted((a, b) => b.ms - a.ms)
      .map(({ file, ms }) => `${(ms / 1000).toFixed(1).padStart(6)} s  ${file}`);
    const lists = {
      'The time of each file': times,
      'Skipped tests and suites': this.#skipped,
      'Failures, which are explained above': this.failures,
    };
    return [
      ...Object.entries(lists).flatMap(([title, lines]) =>
        lines.length > 0 ? [[`${title}:`, ...lines].join('\n  ')] : [],
      ),
      `${this.#passed} tests passed, ${this.#skipped.length} skipped, ${this.failures.length} failed.`,
    ].join('\n\n');
  }
}
