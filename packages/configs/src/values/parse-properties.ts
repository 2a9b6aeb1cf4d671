import { parseLines } from 'dot-properties';
import { refuseAt } from './mistake.ts';
import type { Members } from './tree.ts';

const COMMENT = /(?:^|\n)(?:[ \t\f]|\\\n)*[#!][^\n]*/;
const CONTINUATION = /\\(?:\n[ \t\f]*|$)/;
const UNICODE_ESCAPE = new RegExp(`\\\\u(?:(?:${CONTINUATION.source})*[\\da-fA-F]){4}`);
const COMMENT_OR_ESCAPE = new RegExp(
  `${COMMENT.source}|${CONTINUATION.source}|${UNICODE_ESCAPE.source}|\\\\.`,
  'gs',
);

/** Reads as Java's `Properties.load` does, where the last of a repeated name wins. Lines must end with a line feed. */
export function parseProperties(text: string): Members {
  const pairs = parseLines(joinLines(text)).filter((line) => Array.isArray(line));
  return new Map(pairs as [string, string][]);
}

/** Java joins continued lines before it splits them, and refuses a broken `\u`. The library does neither. */
function joinLines(text: string): string {
  return text.replace(COMMENT_OR_ESCAPE, (token: string, offset: number) => {
    if (token === '\\u')
      refuseAt(text, offset, 'expected four hex digits after \\u: write \\\\ for a backslash');
    if (token.startsWith('\\u')) return token.replace(/\\\n[ \t\f]*/g, '');
    return /^\\[^\n]/.test(token) ? token : '';
  });
}
