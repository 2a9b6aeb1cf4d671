/** `node test/tools/bench/readme.ts` makes the README's table and chart from the rows of `docs/benchmarks.md`. `npm run bench` does too. */
import { readFileSync, writeFileSync } from 'node:fs';
import { drawLatencies } from './busy/chart.ts';
import { findSection, findTables, formatTable, PAGE, parseTable, type Table } from './page.ts';

export const README: URL = new URL('../../../README.md', import.meta.url);
export const CHART: URL = new URL('../../../docs/images/busy-service.svg', import.meta.url);

/** The README's rows, each with the title of the page's row that it repeats. They have the peer's best way, and the rows in which Muster does worst. */
export const HEADLINES: Readonly<Record<string, string>> = {
  'Durable puts over gRPC': 'gRPC put, one member, durable',
  'Linearizable reads over gRPC': 'gRPC linearizable range, one member',
  'Time until a change has reached 5,000 watchers, p99': "- with etcd's subscribers on gRPC",
  "Time without writes after the leader's death": "Time without writes after the leader's death",
  'CPU for a registration': 'CPU of all members for a registration',
  'CPU for a heartbeat': '- for a heartbeat',
  'CPU for an update of an instance': '- for an update of an instance',
  'Memory of an empty member': 'Memory of an empty member, without pages of files',
  'CPU of the proxy for a request of HTTP/1.1': 'CPU of the proxy for a request of HTTP/1.1',
  'CPU of the proxy for a message of 256 KiB': 'CPU of the proxy for a message of 256 KiB in a gRPC stream',
};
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

/** The third column of such a row's table is the peer's. A row without a figure of Muster has that of the row above it. */
function copyRow(tables: readonly Table[], label: string, title: string): string[] {
  for (const [head = [], ...rows] of tables) {
    const at = rows.findIndex(([what]) => what === title);
    const own = rows[at]?.[1] || rows[at - 1]?.[1];
    const peer = rows[at]?.[2];
    if (own && peer) return [label, own, `${head[2]}: ${peer}`, judge(own, peer)];
  }
  throw new Error(`docs/benchmarks.md lacks the figures of the row ${title}`);
}

/** Returns the README with the page's figures in its table. */
export function copyFigures(page: string, readme: string): string {
  const old = findTables(readme).find((table) => table.startsWith(`| ${HEAD.join(' | ')} |`));
  if (!old) throw new Error('the README has no table of speeds');

  const tables = findTables(page).map(parseTable);
  const rows = Object.entries(HEADLINES).map(([label, title]) => copyRow(tables, label, title));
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
