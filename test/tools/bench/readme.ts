/** `node test/tools/bench/readme.ts` copies the figures of the README's table from `docs/benchmarks.md`. Every benchmark that writes the page does too. */
import { readFileSync, writeFileSync } from 'node:fs';

export const PAGE = new URL('../../../docs/benchmarks.md', import.meta.url);
export const README = new URL('../../../README.md', import.meta.url);

/** Names a cell of the page by the start of its row, and by its column. `after` is the start of an earlier row. */
type Cell = { readonly row: string; readonly column: number; readonly after?: string };
/** `paired` finds the ratio of paired rounds, which is more exact than the ratio of the two cells. */
type Line = { what: string; own: Cell; peer: string; theirs: Cell; unit?: string; paired?: RegExp };

const besideEtcd = (what: string, row: string, after = ''): Line => ({
  what,
  own: { row, column: 1, after },
  peer: 'etcd',
  theirs: { row, column: 2, after },
});
const besideEnvoy = (what: string, column: number, unit: string): Line => ({
  what,
  own: { row: '`musterd proxy`', column },
  peer: 'Envoy',
  theirs: { row: 'Envoy', column },
  unit,
});

const LINES: readonly Line[] = [
  besideEtcd('Lookups of a service with 100 instances', 'Look up a service'),
  besideEtcd('Registrations', 'Registrations'),
  besideEtcd('Time until a change has reached 5,000 WebSockets, p99', 'One change reaches'),
  besideEtcd("Time without writes after the leader's death", 'Leader killed'),
  { ...besideEnvoy('CPU of the proxy for a request', 2, ' µs'), paired: /A request costs \*\*([\d.]+) x/ },
  besideEnvoy('Memory of the proxy under load', 3, ' MB'),
  besideEtcd('Latency of a write at three members under load, p99', '- p99', 'JSON put, three nodes'),
  besideEtcd('CPU of the members while 2,000 clients start', 'Start of the fleet'),
];
/** A smaller difference is noise. */
const NOISE = 1.2;

function readCell(page: string, { row, column, after = '' }: Cell): string {
  const rows = page.split('\n').map((line) =>
    line
      .split('|')
      .slice(1)
      .map((cell) => cell.trim()),
  );
  const start = rows.findIndex(([title]) => title?.startsWith(after));
  const cell = rows.slice(start).find(([title]) => title?.startsWith(row))?.[column];
  if (!cell) throw new Error(`docs/benchmarks.md has no figure in column ${column} of the row "${row}"`);
  return cell;
}

const parseFigure = (cell: string) => Number.parseFloat(cell) * (cell.endsWith('k/s') ? 1000 : 1);

function formatLine(page: string, { what, own, peer, theirs, unit = '', paired }: Line): string {
  const [ours, other] = [readCell(page, own), readCell(page, theirs)];
  const ratio = paired ? Number(paired.exec(page)?.[1]) : parseFigure(ours) / parseFigure(other);
  const lead = ratio ** (ours.endsWith('/s') ? 1 : -1);
  const verdict = lead >= NOISE ? 'ahead' : lead <= 1 / NOISE ? '**behind**' : 'level';
  return `| ${what} | ${ours}${unit} | ${peer}: ${other}${unit} | ${verdict} |\n`;
}

/** Returns the README with the page's figures in its table. */
export function copyFigures(page: string, readme: string): string {
  const table = /(?<=^\| what \| Muster \| peer \| Muster is \|\n\|[-|]+\n)(\|.*\n)*/m;
  if (!table.test(readme)) throw new Error('the README has no table of speeds');
  return readme.replace(table, LINES.map((line) => formatLine(page, line)).join(''));
}

export function updateReadme(): void {
  writeFileSync(README, copyFigures(readFileSync(PAGE, 'utf8'), readFileSync(README, 'utf8')));
}

if (import.meta.main) updateReadme();
