import { cpus, release, totalmem } from 'node:os';
import { HEADINGS } from './page.ts';
import type { Figure, Row, Size } from './scenarios.ts';

/** Figures of one program, by row. */
export type Results = ReadonlyMap<string, Figure>;

export function amount(value: number, unit: Row['unit']): string {
  if (unit === '/s') return value >= 10_000 ? `${(value / 1000).toFixed(1)} k/s` : `${value.toFixed(0)}/s`;
  if (unit === 's') return `${value.toFixed(2)} s`;
  if (unit === 'MB') return `${value.toFixed(0)} MB`;
  if (unit === 'ms') return `${value.toFixed(value < 10 ? 2 : 0)} ms`;
  return value.toFixed(unit === '' ? 0 : 1);
}

function targetText(row: Row): string {
  if (!row.target) return '';
  if ('least' in row.target) return `≥ ${row.target.least} x`;
  if ('most' in row.target) return `≤ ${row.target.most} x`;
  return `< ${amount(row.target.limit, row.unit)}`;
}

/** Whether a target is met; `undefined` where there is none or nothing to compare with. */
export function meets(row: Row, muster: number | undefined, etcd: number | undefined): boolean | undefined {
  if (!row.target || muster === undefined) return undefined;
  if ('limit' in row.target) return muster < row.target.limit;
  if (etcd === undefined) return undefined;
  return 'least' in row.target ? muster >= row.target.least * etcd : muster <= row.target.most * etcd;
}

/** The table in Markdown: it reads well on a terminal too. The page has only the first four `columns`, and so no targets. */
export function table(
  rows: readonly Row[],
  muster: Results | undefined,
  etcd: Results | undefined,
  columns = 6,
): string {
  const lines: string[][] = [['what', 'Muster', 'etcd', 'ratio', 'target', '']];
  for (const row of rows) {
    const [a, b] = [muster?.get(row.id)?.value, etcd?.get(row.id)?.value];
    if (a === undefined && b === undefined) continue;
    const base = row.against === undefined ? b : muster?.get(row.against)?.value;
    const met = meets(row, a, base);
    lines.push([
      row.unit === 'CPU-s per million' ? `${row.title}, ${row.unit}` : row.title,
      a === undefined ? '' : amount(a, row.unit),
      b === undefined ? '' : amount(b, row.unit),
      a !== undefined && base ? `${(a / base).toFixed(2)} x` : '',
      targetText(row),
      met === undefined ? '' : met ? 'met' : 'missed',
    ]);
  }
  const widths = (lines[0] as string[])
    .slice(0, columns)
    .map((_, i) => Math.max(3, ...lines.map((line) => (line[i] as string).length)));
  const text = lines.map(
    (line) =>
      `| ${line
        .slice(0, columns)
        .map((cell, i) => cell.padEnd(widths[i] as number))
        .join(' | ')} |`,
  );
  text.splice(1, 0, `| ${widths.map((width) => '-'.repeat(width)).join(' | ')} |`);
  return text.join('\n');
}

/** What notes the figures carry, such as every single try. */
export function notes(
  rows: readonly Row[],
  programs: readonly { name: string; results: Results }[],
): string[] {
  const lines: string[] = [];
  for (const row of rows) {
    for (const { name, results } of programs) {
      const note = results.get(row.id)?.note;
      if (note) lines.push(`${row.title}: ${name}: ${note}`);
    }
  }
  return lines;
}

export function machine(): string {
  const [cpu] = cpus();
  return `${cpus().length} x ${cpu?.model.trim()}, ${(totalmem() / 1e9).toFixed(0)} GB, Linux ${release()}`;
}

/** One part of the page `docs/benchmarks.md`. */
export function page(
  part: 'registry' | 'store',
  options: {
    readonly table: string;
    readonly versions: readonly string[];
    readonly date: string;
    readonly size: Size;
  },
): string {
  const { size } = options;
  const work = {
    registry: `Each figure is the median of ${size.registry.rounds} runs. Requests go to one member with ${size.registry.services} services of 100 instances, ${size.connections} at a time, and etcd
  does the same work through its JSON API. The fleet is ${size.fleet.clients} clients on three members, each of which registers once and follows
  five services, with Muster's SDK or with the npm package \`etcd3\`. Before a restart, all members are dead for ${size.fleet.outageSeconds} s.`,
    store: `Values of 256 bytes; ${size.connections} requests in flight from \`wrk\` over ${size.keys} keys, ${size.seconds} s after a
  warm-up; ${size.watches} watches of one key; ${size.manyKeys} keys for memory and restart; load on three nodes goes to the leader.`,
  };
  return `${HEADINGS[part]}

Written by \`npm run bench -- --only ${part}\` on ${options.date}.

- Machine: ${machine()}
${options.versions.map((version) => `- ${version}`).join('\n')}
- ${work[part]}

${options.table}
`;
}
