/** Writes the rows of `LIMITS` that have a capacity into the reference. The other limiters refuse nothing. */
import type { Limit } from '../packages/admission/src/limiter.ts';
import { LIMITS } from '../packages/admission/src/limits.ts';

const MIB = 1024 * 1024;

function formatRow({ name, counts, capacity }: Limit & { counts: string }): string {
  if (capacity === undefined) return '';
  const amount = capacity % MIB === 0 ? `${capacity / MIB} MiB` : capacity.toLocaleString('en-US');
  return `| \`${name}\` | ${counts} | ${amount} |\n`;
}

/** Replaces the rows of the document's table of limiters. */
export function withLimitTable(document: string): string {
  const rows = Object.values(LIMITS).map(formatRow).join('');
  return document.replace(/^(\| limiter \|.*\n\|-.*\n)(?:\|.*\n)*/m, (_, head) => head + rows);
}
