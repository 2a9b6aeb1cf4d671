/** Changes parts of a text, and leaves the rest byte for byte. */
import { dropByteOrderMark } from '@muster/contract';
import type { FieldSpan, SyntaxField, TextSpan } from './syntax.ts';

/** Puts `text` in the place of a span. */
export type Splice = TextSpan & { readonly text: string };

const LINE_END = /\r\n?|\n/;

/** Returns a text as the readers take it. */
export const normalizeText = (original: string): string =>
  dropByteOrderMark(original).replace(/\r\n?/g, '\n');

/**
 * The splices refer to `text` and do not overlap. They are made in `original`, whose lines may begin with more or less than those of
 * `text`, such as a byte order mark, and may end in CRLF. Insertions at one offset keep their order.
 */
export function applySplices(original: string, text: string, splices: readonly Splice[]): string {
  const newline = LINE_END.exec(original)?.[0] ?? '\n';
  const locate = original === text ? (offset: number) => offset : createLocator(original, text);

  const parts: string[] = [];
  let copied = 0;
  for (const splice of splices.toSorted((a, b) => a.start - b.start || a.end - b.end)) {
    parts.push(original.slice(copied, locate(splice.start)), splice.text.replaceAll('\n', newline));
    copied = locate(splice.end);
  }
  return parts.join('') + original.slice(copied);
}

/** The returned function takes rising offsets. */
function createLocator(original: string, text: string): (offset: number) => number {
  const ends = original.matchAll(/\r\n?|\n|$/g);
  let line = { start: 0, end: 0, next: 0 };
  let endInText = -1;

  return (offset) => {
    while (endInText < offset) {
      const { index, 0: newline } = ends.next().value as RegExpExecArray;
      line = { start: line.next, end: index, next: index + newline.length };
      endInText = findLineEnd(text, endInText + 1);
    }
    return Math.max(line.start, line.end - (endInText - offset));
  };
}

function findLineEnd(text: string, offset: number): number {
  const end = text.indexOf('\n', offset);
  return end < 0 ? text.length : end;
}

/** Returns the offset after what a sticky pattern matches at `offset`. */
export function skip(pattern: RegExp, text: string, offset: number): number {
  pattern.lastIndex = offset;
  return pattern.test(text) ? pattern.lastIndex : offset;
}

/** Returns the white space before `offset`, if nothing else comes before it in its line. */
export function findIndent(text: string, offset: number): string | undefined {
  let start = offset;
  while (text[start - 1] === ' ' || text[start - 1] === '\t') start--;
  return start === 0 || text[start - 1] === '\n' ? text.slice(start, offset) : undefined;
}

const REMARK = /[ \t]*(?:(?:#|\/\/)[^\n]*)?(?=\n|$)/y;

/** Returns the end of the line if only blanks or a comment come before it. */
export function findRemarkEnd(text: string, offset: number): number | undefined {
  const end = skip(REMARK, text, offset);
  return end === text.length || text[end] === '\n' ? end : undefined;
}

/** Returns the comments that have lines of their own between `previousEnd` and `start`, and the one that follows `end`. */
export function readComments(
  text: string,
  previousEnd: number,
  { start, end }: TextSpan,
): string[] | undefined {
  const gap = (previousEnd === 0 ? '\n' : '') + text.slice(previousEnd, start);
  const remark = text.slice(end, findRemarkEnd(text, end) ?? end);
  if (!/[#!]/.test(gap + remark)) return undefined;

  const lines = [...gap.split('\n').slice(1), remark].map((line) => line.trim());
  return lines.filter((line) => /^[#!]/.test(line));
}

export const insertAt = (offset: number, text: string): Splice => ({ start: offset, end: offset, text });

/** Adds lines after the line that has `offset`. */
export function insertLines(text: string, offset: number, lines: readonly string[]): Splice[] {
  if (lines.length === 0) return [];

  const end = findLineEnd(text, offset);
  if (end < text.length) return [insertAt(end + 1, joinLines(lines))];
  const isLineEmpty = text === '' || text.endsWith('\n');
  return [insertAt(end, isLineEmpty ? joinLines(lines) : `\n${lines.join('\n')}`)];
}

/** Puts the comments that a field has got from a layer above its line. */
export function insertComments(text: string, old: SyntaxField, comments: readonly string[]): Splice[] {
  const { start } = old.place as FieldSpan;
  const known = new Set(old.comments);
  const added = comments.filter((comment) => !known.has(comment));
  const indent = findIndent(text, start);
  if (indent === undefined || added.length === 0) return [];
  return [insertAt(start - indent.length, joinLines(added.map((comment) => indent + comment)))];
}

/** Removes a span, and its lines too if they have nothing else but a comment. */
export function removeSpan(text: string, { start, end }: TextSpan): Splice {
  const indent = findIndent(text, start);
  const lineEnd = findRemarkEnd(text, end);
  if (indent !== undefined && lineEnd !== undefined)
    return { start: start - indent.length, end: Math.min(lineEnd + 1, text.length), text: '' };

  const next = skip(/ */y, text, end);
  const isLast = text[start - 1] === ' ' && /[\]}]/.test(text[next] ?? '');
  return isLast ? { start: start - 1, end, text: '' } : { start, end: next, text: '' };
}

export function joinLines(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}
