/** Turns a value into the text of an editor, and what was typed back into a value. */
import { hex, rawBytes, rawText } from '@muster/base';
import { diffArrays } from 'diff';

export type TypedValue = { readonly encoding: 'text' | 'hex'; readonly typed: string };

const LINE_END = /\r\n|\r|\n/g;
/** Comparing two texts takes time with the square of the number of lines that differ. */
export const CHANGED_LINES_MAX = 2000;

/** Bytes that are not UTF-8, and controls that a text area does not show, are edited in hex. */
export const isText = (value: string): boolean => !/[\p{Cs}\p{Cc}]/u.test(value.replace(/[\t\n\r]/g, ''));

export function createDraft(
  value: string,
  encoding: TypedValue['encoding'] = isText(value) ? 'text' : 'hex',
): TypedValue {
  // A text area makes every line end a line feed.
  if (encoding === 'text') return { encoding, typed: value.replace(LINE_END, '\n') };
  const rows = hex(rawBytes(value)).match(/.{1,32}/g) ?? [];
  return { encoding, typed: rows.map((row) => row.replace(/..(?!$)/g, '$& ')).join('\n') };
}

/** Returns the value that replaces `original`, or a `SyntaxError` with a sentence for the user if the hex is invalid. */
export function valueOfDraft({ encoding, typed }: TypedValue, original: string): string | Error {
  if (encoding === 'text') return withLineEnds(typed.toWellFormed(), original);
  const wrong = /[^\s\da-f]/iu.exec(typed);
  if (wrong) {
    const line = typed.slice(0, wrong.index).split('\n').length;
    return new SyntaxError(`Line ${line} has “${wrong[0]}”, but hex has only 0 to 9 and a to f.`);
  }
  const digits = typed.replace(/\s/g, '');
  if (digits.length % 2 === 1)
    return new SyntaxError('Each byte needs two hex digits, and one is left over.');
  return rawText(Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16)));
}

/** Gives each line the end that it had in `original`. A new line ends like the one that it replaces or follows. */
function withLineEnds(typed: string, original: string): string {
  if (!original.includes('\r')) return typed;
  const ends = original.match(LINE_END) as string[];
  const lines = typed.split('\n');
  if (new Set(ends).size === 1) return lines.join(ends[0]);
  const before = original.split(LINE_END);
  const parts = diffArrays(before, lines, { maxEditLength: CHANGED_LINES_MAX }) ?? [
    { removed: true, added: false, count: before.length },
    { removed: false, added: true, count: lines.length },
  ];
  const origins: number[] = [];
  let next = 0;
  let replaced = 0;
  for (const { added, removed, count } of parts) {
    if (!removed)
      for (let i = 0; i < count; i++)
        origins.push(added ? Math.min(next - replaced + i, next - 1) : next + i);
    if (!added) next += count;
    replaced = removed ? count : 0;
  }
  const findEnd = (i: number) => ends[Math.min(Math.max(origins[i] as number, 0), ends.length - 1)];
  return lines.map((line, i) => (i === lines.length - 1 ? line : line + findEnd(i))).join('');
}
