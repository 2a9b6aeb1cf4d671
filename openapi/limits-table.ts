/** Writes the rows of `LIMITS` into the reference. */
import type { Limit } from '../packages/admission/src/limiter.ts';
import { LIMITS } from '../packages/admission/src/limits.ts';

const HEAD = '| limiter | what it counts | capacity | at a time | for one client |\n|---|---|---|---|---|\n';
const TABLE = /^\| limiter \|.*\n(?:\|.*\n)*/gm;
const MIB = 1024 * 1024;

function cell(count: number | undefined): string {
  if (count === undefined) return '';
  return count % MIB === 0 ? `${count / MIB} MiB` : count.toLocaleString('en-US');
}

function row({ name, counts, capacity, concurrency, clientConcurrency }: Limit & { counts: string }): string {
  return `| \`${name}\` | ${counts} | ${[capacity, concurrency, clientConcurrency].map(cell).join(' | ')} |\n`;
}

/** Replaces the document's two tables of limiters: the second has those that only a stand-alone gateway uses. */
export function withLimitTables(document: string): string {
  const tables = [false, true].map((isUpstream) =>
    Object.values(LIMITS).filter(({ name }) => name.startsWith('upstream') === isUpstream),
  );
  return document.replace(TABLE, () => HEAD + (tables.shift() ?? []).map(row).join(''));
}
