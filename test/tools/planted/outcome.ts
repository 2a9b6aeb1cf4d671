import type { Planted } from './planted.ts';

/** What a run of the simulator came to. */
export type Outcome = {
  /** Seeds run, the one that failed included. */
  readonly seeds: number;
  readonly oracle: string | undefined;
  readonly seed: number | undefined;
  /** What was found, or why there is no result. */
  readonly text: string;
  readonly seconds: number;
};

/** One planted bug and who found it. */
export type Row = Outcome & {
  readonly id: string;
  readonly verdict: 'caught' | 'missed' | 'by another';
};

type SimulatorReport = {
  readonly seeds: number;
  readonly failed: { readonly seed: number; readonly oracle: string; readonly text: string } | null;
};

/** Reads the last line of what the simulator printed. Without one there is no result, and `error` says why. */
export function readOutcome(
  output: string,
  { error, seconds, from }: { readonly error: string; readonly seconds: number; readonly from: number },
): Outcome {
  const report = reportOf(output);
  if (report === undefined) {
    return { seeds: 0, oracle: undefined, seed: undefined, text: `no result: ${error.trim()}`, seconds };
  }
  const { failed } = report;
  if (failed === null) return { seeds: report.seeds, oracle: undefined, seed: undefined, text: '', seconds };
  const { seed, oracle, text } = failed;
  return { seeds: seed - from + 1, oracle, seed, text, seconds };
}

function reportOf(output: string): SimulatorReport | undefined {
  const last = output.trimEnd().split('\n').at(-1) ?? '';
  try {
    return JSON.parse(last) as SimulatorReport;
  } catch {
    return undefined;
  }
}

export function rowOf({ id, oracle: expected }: Planted, outcome: Outcome): Row {
  const { oracle } = outcome;
  if (oracle === undefined) return { ...outcome, id, verdict: 'missed' };
  return { ...outcome, id, verdict: expected.some((name) => name === oracle) ? 'caught' : 'by another' };
}

/** What the columns of `table` are. */
export const HEADER: string = 'planted bug, oracle that found it, seeds it took, seconds, verdict';

/** Aligned columns, see `HEADER`; what was found follows where that is of interest. */
export function table(rows: readonly Row[]): string {
  const lines = rows.map(({ id, oracle, seeds, seconds, verdict, text }) => {
    const cells = [
      id.padEnd(46),
      (oracle ?? '-').padEnd(16),
      String(seeds).padStart(5),
      `${seconds.toFixed(1)} s`.padStart(9),
      verdict.padEnd(10),
    ];
    return verdict === 'caught' ? cells.join('  ') : `${cells.join('  ')}  ${text.slice(0, 160)}`;
  });
  return lines.map((line) => line.trimEnd()).join('\n');
}
