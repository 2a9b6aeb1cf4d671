/** Removes and adds entries between brackets, as JSON, YAML's flow style and TOML's inline tables have them. */
import { findIndent, findRemarkEnd, insertAt, removeSpan, type Splice, skip } from './splices.ts';
import type { Collection, Field, Place } from './syntax.ts';

const BLANKS = /(?:\s+|(?:#|\/\/)[^\n]*|\/\*.*?\*\/)*/sy;

/** At least one entry must stay. `added` are whole entries without their commas. */
export function editBrackets(
  text: string,
  { entries = [] }: Collection,
  removed: readonly Field[],
  added: readonly string[],
): Splice[] {
  if (removed.length + added.length === 0) return [];

  const findComma = ({ place }: Field) => {
    const offset = skip(BLANKS, text, (place as Place).end);
    return text[offset] === ',' ? offset : undefined;
  };
  const splices = removed.map((field) => {
    const { start, end } = field.place as Place;
    return removeSpan(text, { start, end: (findComma(field) ?? end - 1) + 1 });
  });

  const gone = new Set(removed);
  const last = entries.findLast((entry) => !gone.has(entry)) as Field;
  const { start, end } = last.place as Place;
  const comma = findComma(last);
  const hasTrailingComma = findComma(entries.at(-1) as Field) !== undefined;
  const needsComma = hasTrailingComma || added.length > 0;
  if (needsComma && comma === undefined) splices.push(insertAt(end, ','));
  if (!needsComma && comma !== undefined) splices.push({ start: comma, end: comma + 1, text: '' });
  if (added.length === 0) return splices;

  const after = comma === undefined ? end : comma + 1;
  const indent = findIndent(text, start);
  const lineEnd = indent === undefined ? undefined : findRemarkEnd(text, after);
  const gap = lineEnd === undefined ? ' ' : `\n${indent}`;
  const written = added.map((entry) => gap + entry).join(',') + (hasTrailingComma ? ',' : '');
  return [...splices, insertAt(lineEnd ?? after, written)];
}
