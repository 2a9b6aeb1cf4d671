import type { Results } from './report.ts';
import { ROWS } from './scenarios.ts';

/** Renders a Markdown table of two versions' medians. The range beside each one shows how far it can be trusted. */
export function comparison(before: readonly Results[], after: readonly Results[]): string {
  const lines = ROWS.flatMap(({ id, title, unit }) => {
    const [a, b] = [summary(before, id), summary(after, id)];
    if (a === undefined || b === undefined) return [];
    return `| ${title}, ${unit} | ${a.text} | ${b.text} | ${(b.median / a.median).toFixed(2)} x |`;
  });
  return ['| what | other checkout | this one | ratio |', '|---|---|---|---|', ...lines].join('\n');
}

function summary(rounds: readonly Results[], id: string): { median: number; text: string } | undefined {
  const values = rounds.flatMap((round) => round.get(id)?.value ?? []).sort((a, b) => a - b);
  if (values.length === 0) return undefined;
  const middle = (values.length - 1) / 2;
  const median = ((values[Math.floor(middle)] as number) + (values[Math.ceil(middle)] as number)) / 2;
  const short = (value: number) => Number(value.toPrecision(3));
  return {
    median,
    text: `${short(median)} (${short(Math.min(...values))} to ${short(Math.max(...values))})`,
  };
}
