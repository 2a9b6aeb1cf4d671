/** `node test/tools/bench/readme.ts` copies the summary of `docs/benchmarks.md` into the README. Every benchmark that writes the page does too. */
import { readFileSync, writeFileSync } from 'node:fs';

export const PAGE = new URL('../../../docs/benchmarks.md', import.meta.url);
export const README = new URL('../../../README.md', import.meta.url);

/** Matches the line that says where the figures come from, and the rows of the table below it. */
const TABLE = /^(.+)\n\n\| what \| Muster \| peer \|.*\n.*\n((?:\|.*\n)+)/m;
/** A smaller difference is noise. */
const NOISE = 1.2;

/** A cell looks like `30 ms` or `etcd: 15.8 k/s`. */
const parseFigure = (cell: string) => Number(/[\d.]+/.exec(cell)?.[0]) * (cell.endsWith('k/s') ? 1000 : 1);

function addVerdict(row: string): string {
  const [, , own = '', peer = ''] = row.split('|').map((cell) => cell.trim());
  const ratio = parseFigure(own) / parseFigure(peer);
  if (Number.isNaN(ratio)) throw new Error(`docs/benchmarks.md lacks a figure in the row ${row}`);

  const lead = own.endsWith('/s') ? ratio : 1 / ratio;
  const verdict = lead >= NOISE ? 'ahead' : lead <= 1 / NOISE ? '**behind**' : 'level';
  return `${row} ${verdict} |`;
}

/** Returns the README with the page's figures in its table. */
export function copyFigures(page: string, readme: string): string {
  const [, origin, rows] = TABLE.exec(page) ?? [];
  if (!rows) throw new Error('docs/benchmarks.md has no summary');
  if (!TABLE.test(readme)) throw new Error('the README has no table of speeds');

  const head = '| what | Muster | peer | Muster is |\n|---|---|---|---|';
  return readme.replace(TABLE, `${origin}\n\n${head}\n${rows.replace(/.+/g, addVerdict)}`);
}

export function updateReadme(): void {
  writeFileSync(README, copyFigures(readFileSync(PAGE, 'utf8'), readFileSync(README, 'utf8')));
}

if (import.meta.main) updateReadme();
