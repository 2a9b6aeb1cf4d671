/** `node test/tools/bench/readme.ts` makes the README's table and chart from the rows of `docs/benchmarks.md`. `npm run bench` does too. */
import { readFileSync, writeFileSync } from 'node:fs';
import { drawLatencies } from './busy/chart.ts';
import { findSection, findTables, formatTable, PAGE, parseTable, type Table } from './page.ts';

export const README: URL = new URL('../../../README.md', import.meta.url);
export const CHART: URL = new URL('../../../docs/images/busy-service.svg', import.meta.url);

/** The titles of the page's rows that the README repeats. */
export const HEADLINES: readonly string[] = [
  'Lookups of a service with 100 instances',
  'Registrations',
  'Time until a change has reached 5,000 WebSockets, p99',
  "Time without writes after the leader's death",
  'Latency of a write at three members, at 100 a second, p99',
  'Latency of a write at three members, at 1,000 a second, p99',
  'Latency of a write at three members, at 2,500 a second, p99',
  'CPU of the members while 2,000 clients start',
  'CPU of the proxy for a request of HTTP/1.1',
  'CPU of the proxy for a unary gRPC call',
  'Peak memory of the proxy, 32 unary gRPC calls at a time',
];
const HEAD = ['what', 'Muster', 'peer', 'Muster is'];
/** A smaller difference is noise. */
const NOISE = 1.2;

/** A cell looks like `30 ms` or `15.8 k/s`. */
const parseFigure = (cell: string): number => Number.parseFloat(cell) * (cell.endsWith('k/s') ? 1000 : 1);

function judge(own: string, peer: string): string {
  const ratio = parseFigure(own) / parseFigure(peer);
  if (Number.isNaN(ratio)) throw new Error(`expected two figures, got "${own}" and "${peer}"`);

  const lead = own.endsWith('/s') ? ratio : 1 / ratio;
  return lead >= NOISE ? 'ahead' : lead <= 1 / NOISE ? '**behind**' : 'level';
}

/** The third column of such a row's table is the peer's. */
function copyRow(tables: readonly Table[], title: string): string[] {
  for (const [head = [], ...rows] of tables) {
    const [, own, peer] = rows.find(([what]) => what === title) ?? [];
    if (own && peer) return [title, own, `${head[2]}: ${peer}`, judge(own, peer)];
  }
  throw new Error(`docs/benchmarks.md lacks the figures of the row ${title}`);
}

/** Returns the README with the page's figures in its table. */
export function copyFigures(page: string, readme: string): string {
  const old = findTables(readme).find((table) => table.startsWith(`| ${HEAD.join(' | ')} |`));
  if (!old) throw new Error('the README has no table of speeds');

  const tables = findTables(page).map(parseTable);
  const rows = HEADLINES.map((title) => copyRow(tables, title));
  return readme.replace(old, () => formatTable([HEAD, ...rows]));
}

export function copyChart(page: string): string {
  const [table = ''] = findTables(findSection(page, 'Calls to a busy service'));
  return drawLatencies(parseTable(table));
}

export function updateReadme(): void {
  const page = readFileSync(PAGE, 'utf8');
  writeFileSync(README, copyFigures(page, readFileSync(README, 'utf8')));
  writeFileSync(CHART, copyChart(page));
}

if (import.meta.main) updateReadme();
