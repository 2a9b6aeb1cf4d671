/** Collects the heaps and the open files of the soak's processes, and finds those that grow. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { inParts, median, RISE_MAX, trendOf, VALUES } from '../../../support/trend.ts';

type Sample = { name: string; atMs: number; heap: number; files: number };

/** Each sample costs a full collection, so a short run takes no more than it needs. */
const SAMPLING = { leastPerRun: 36, everyMs: 30_000 };
/** A series may gain this part of its size, and this many bytes or files more. */
const GROWTH_MAX = { heap: { part: 0.05, more: 2 * 2 ** 20 }, files: { part: 0.1, more: 20 } };
const PRELOAD = fileURLToPath(new URL('report-heap.child.ts', import.meta.url));

export class Samples {
  readonly #file = join(temporaryDirectory('samples'), 'samples.jsonl');
  readonly #lengthMs: number;

  constructor(lengthMs: number) {
    this.#lengthMs = lengthMs;
    writeFileSync(this.#file, '');
  }

  /** Returns the variables that make a process take samples. A member needs no `name`, because it has one in its flags. */
  getEnv(name?: string): Record<string, string> {
    return {
      NODE_OPTIONS: `--expose-gc --import=${PRELOAD}`,
      SOAK_SAMPLES_FILE: this.#file,
      SOAK_SAMPLE_MS: String(Math.min(SAMPLING.everyMs, this.#lengthMs / SAMPLING.leastPerRun)),
      ...(name && { SOAK_NAME: name }),
    };
  }

  describeLatest(): string {
    const latest = new Map(this.#read().map((sample) => [sample.name, sample]));
    return [...latest.values()]
      .map(({ name, heap, files }) => `${name} ${(heap / 1e6).toFixed(1)} MB ${files} files`)
      .sort()
      .join(', ');
  }

  /**
   * Judges both series of a process after the first quarter of the run, in which caches fill. A series has a `fault` if it rises
   * steadily, or if its median in the last quarter is too far above that of the second.
   */
  judge(name: string, startMs: number): { summary: string; fault?: string }[] {
    const own = this.#read().filter((sample) => sample.name === name);
    const getQuarter = ({ atMs }: Sample) => Math.floor((4 * (atMs - startMs)) / this.#lengthMs);
    return (['heap', 'files'] as const).map((series) => {
      const quarters = [0, 1, 2, 3].map((quarter) =>
        own.filter((sample) => getQuarter(sample) === quarter).map((sample) => sample[series]),
      );
      const title = `${series} of ${name}`;
      if (quarters.some(({ length }) => length < VALUES / 3))
        return { summary: title, fault: `${title} has too few samples` };
      const medians = quarters.map(median);
      const [, second = 0, , last = 0] = medians;
      const trend = trendOf(inParts(quarters.slice(1).flat(), VALUES).map(median));
      const allowed = GROWTH_MAX[series].part * second + GROWTH_MAX[series].more;
      const hasGrown = last - second > allowed || (trend.rise > RISE_MAX && trend.growth > allowed);
      const summary = `${title} by quarter: ${medians.join(', ')}; steady growth ${trend.growth}, rise ${trend.rise.toFixed(1)}`;
      return hasGrown ? { summary, fault: summary } : { summary };
    });
  }

  #read(): Sample[] {
    const lines = readFileSync(this.#file, 'utf8').split('\n').slice(0, -1);
    return lines.map((line) => JSON.parse(line));
  }
}
