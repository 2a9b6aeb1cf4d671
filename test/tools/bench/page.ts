/** Reads and replaces the measured parts of `docs/benchmarks.md`: its tables, and the line that names the machine. */

export const PAGE: URL = new URL('../../../docs/benchmarks.md', import.meta.url);

/** The first row is the head. */
export type Table = readonly (readonly string[])[];

const TABLE = /^\|.*(?:\n\|.*)+/gm;
const SETUP = /^Measured on .*/m;

export function formatTable([head = [], ...rows]: Table): string {
  const formatRow = (cells: readonly string[]): string =>
    `|${cells.map((cell) => (cell ? ` ${cell} ` : ' ')).join('|')}|`;
  return [head, head.map(() => '---'), ...rows].map(formatRow).join('\n');
}

export function parseTable(table: string): Table {
  const parseRow = (line: string): string[] =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim());
  const [head = '', , ...rows] = table.split('\n');
  return [head, ...rows].map(parseRow);
}

export const findTables = (text: string): string[] => text.match(TABLE) ?? [];

export function findSection(page: string, heading: string): string {
  const section = page.split(/^(?=## )/m).find((section) => section.startsWith(`## ${heading}\n`));
  if (!section) throw new Error(`docs/benchmarks.md has no section ${heading}`);
  return section;
}

/** Replaces the tables of one section in their order, and keeps its text. */
export function replaceTables(page: string, heading: string, tables: readonly string[]): string {
  const section = findSection(page, heading);
  const places = findTables(section).length;
  if (places !== tables.length) throw new Error(`${heading} has ${places} tables, and got ${tables.length}`);

  const left = [...tables];
  const replaced = section.replace(TABLE, () => left.shift() as string);
  return page.replace(section, () => replaced);
}

export function replaceSetup(page: string, setup: string): string {
  if (!SETUP.test(page)) throw new Error('docs/benchmarks.md has no line that begins with "Measured on"');
  return page.replace(SETUP, () => setup);
}
