/** Prints differences between values, and between the lines of texts. */

import { printable } from '@muster/base';
import type { ConfigDiff, ConfigDifference } from '@muster/contract';
import { structuredPatch } from 'diff';
import { count } from '../../print/config-words.ts';

/** The registry has this in place of the names of a secret's fields. */
const HIDDEN = '(hidden)';
const CONTEXT_LINES = 2;
/** Finding the changed lines takes quadratic time in their number. Beyond this, all lines of both texts are shown. */
const CHANGED_LINES_MAX = 2000;

/** Returns printable lines, each with its line ending. */
export function formatDifferences({ differences, more }: Pick<ConfigDiff, 'differences' | 'more'>): string[] {
  const rest = more ? [`The list leaves out ${count(more, 'field')}`] : [];
  return [...differences.flatMap(formatDifference), ...rest].map((line) => `${printable(line)}\n`);
}

function formatDifference({ path, change, before, after }: ConfigDifference): string[] {
  const [former, latter] = [change === 'added' ? '""' : before, change === 'removed' ? '""' : after].map(
    parseText,
  );
  const isText = former !== undefined && latter !== undefined && `${former}${latter}`.includes('\n');
  if (isText) return compareLines(path, former, latter);

  const label = path === '' || path === HIDDEN ? '' : `${path}: `;
  return [
    ...(change === 'added' ? [] : [`- ${label}${before ?? HIDDEN}`]),
    ...(change === 'removed' ? [] : [`+ ${label}${after ?? HIDDEN}`]),
  ];
}

const parseText = (json: string | undefined): string | undefined =>
  json?.startsWith('"') ? JSON.parse(json) : undefined;

function compareLines(path: string, before: string, after: string): string[] {
  const options = { context: CONTEXT_LINES, maxEditLength: CHANGED_LINES_MAX };
  const mark = (sign: string, text: string) => text.split('\n').map((line) => sign + line);
  const hunks = structuredPatch('', '', before, after, '', '', options)?.hunks ?? [
    { newStart: 1, lines: [...mark('-', before), ...mark('+', after)] },
  ];

  return hunks.flatMap(({ newStart, lines }) => [
    `@@ ${path === '' ? '' : `${path}, `}line ${newStart}`,
    ...lines.map((line) => `${line[0]} ${line.slice(1)}`),
  ]);
}
