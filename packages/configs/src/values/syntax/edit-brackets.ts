/** Removes and adds entries between brackets, as JSON, YAML's flow style and TOML's inline tables have them. */
import { findIndent, findRemarkEnd, insertAt, removeSpan, type Splice, skip } from './splices.ts';
import type { CollectionNode, FieldSpan, SyntaxField } from './syntax.ts';

const BLANKS = /(?:\s+|(?:#|\/\/)[^\n]*|\/\*.*?\*\/)*/sy;

/** At least one entry must stay. `added` are whole entries without their commas. */
export function editBrackets(
  text: string,
  { entries = [] }: CollectionNode,
  removed: readonly SyntaxField[],
  added: readonly string[],
): Splice[] {
  if (removed.length + added.length === 0) return [];

  const findComma = ({ place }: SyntaxField) => {
    const offset = skip(BLANKS, text, (place as FieldSpan).end);
    return text[offset] === ',' ? offset : undefined;
  };
  const splices = removed.map((field) => {
    const { start, end } = field.place as FieldSpan;
    return removeSpan(text, { start, end: (findComma(field) ?? end - 1) + 1 });
  });

  const gone = new Set(removed);
  const last = entries.findLast((entry) => !gone.has(entry)) as SyntaxField;
  const { start, end } = last.place as FieldSpan;
  const comma = findComma(last);
  const hasTrailingComma = findComma(entries.at(-1) as SyntaxField) !== undefined;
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
