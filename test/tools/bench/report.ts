/** Turns the figures of stages into a table, and checks them against their targets. */
import { formatTable } from './page.ts';
import type { Figure, Row } from './scenarios.ts';

/** Figures of one program, by row. */
export type Results = ReadonlyMap<string, Figure>;

export function amount(value: number, unit: Row['unit']): string {
  if (unit === '/s') return value >= 10_000 ? `${(value / 1000).toFixed(1)} k/s` : `${value.toFixed(0)}/s`;
  if (unit === 's') return `${value.toFixed(2)} s`;
  if (unit === 'MB') return `${value.toFixed(0)} MB`;
  if (unit === 'ms') return `${value.toFixed(value < 10 ? 2 : 0)} ms`;
  return value.toFixed(unit === '' ? 0 : 1);
}

export const formatRatio = (own: number, other: number): string => `${(own / other).toFixed(2)} x`;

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

/** Returns the two figures whose ratio a row shows. */
function findPair(
  row: Row,
  muster?: Results,
  etcd?: Results,
): [own?: number | undefined, base?: number | undefined] {
  const own = muster?.get(row.own ?? row.id);
  const base = row.against === undefined ? etcd?.get(row.id) : muster?.get(row.against);
  return [own?.value, base?.value];
}

/** The table has only the rows and the columns that have a figure. */
export function table(rows: readonly Row[], muster?: Results, etcd?: Results): string {
  const lines: string[][] = [];
  for (const row of rows) {
    const figures = [muster?.get(row.id), etcd?.get(row.id)];
    if (!figures.some(Boolean)) continue;

    const title = row.unit === 'CPU-s per million' ? `${row.title}, ${row.unit}` : row.title;
    const amounts = figures.map((figure) => (figure ? amount(figure.value, row.unit) : ''));
    const [own, base] = findPair(row, muster, etcd);
    lines.push([title, ...amounts, own !== undefined && base ? formatRatio(own, base) : '']);
  }

  const dropEmptyColumns = (cells: string[]): string[] =>
    cells.filter((_, i) => lines.some((line) => line[i]));
  return formatTable([['what', 'Muster', 'etcd', 'ratio'], ...lines].map(dropEmptyColumns));
}

export function listMissedTargets(rows: readonly Row[], muster?: Results, etcd?: Results): string[] {
  const missed = rows.filter(
    (row) => meets(row, ...(findPair(row, muster, etcd) as [number, number])) === false,
  );
  return missed.map((row) => `${row.id} misses its target of ${targetText(row)}`);
}

/** What notes the figures carry, such as every single try. */
export function listNotes(program: string, results: Results): string[] {
  return [...results.values()].flatMap(({ id, note }) => (note ? `${id} at ${program}: ${note}` : []));
}
