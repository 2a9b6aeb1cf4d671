import { median } from './median.ts';
import type { Results } from './report.ts';
import { ROWS } from './scenarios.ts';

/** Renders a Markdown table of two versions' medians, and of the ratios between runs that shared the machine. */
export function comparison(before: readonly Results[], after: readonly Results[]): string {
  const lines = ROWS.flatMap(({ id, title, unit }) => {
    const [a, b] = [valuesOf(before, id), valuesOf(after, id)];
    return a.length === 0 ? [] : `| ${title}, ${unit} | ${formatPairs(a, b)} |`;
  });
  return ['| what | other checkout | this one | ratio |', '|---|---|---|---|', ...lines].join('\n');
}

/** Formats three cells: the medians of two series, and the median and range of the ratios of their pairs. */
function formatPairs(a: readonly number[], b: readonly number[]): string {
  const ratios = b.map((value, i) => value / (a[i] as number));
  const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
  return `${rounded(a)} | ${rounded(b)} | ${median(ratios).toFixed(2)} x (${range})`;
}

const valuesOf = (runs: readonly Results[], id: string) => runs.flatMap((run) => run.get(id)?.value ?? []);

const rounded = (values: readonly number[]): number => Number(median(values).toPrecision(3));
