/** Reads as Java's `Properties.load` does, where the last of a repeated name wins, and splits documents as Spring Boot does. */
import { refuseAt } from '../syntax/mistake.ts';
import { readComments, skip } from '../syntax/splices.ts';
import type { LayerOrigin, PathStep, SyntaxField, SyntaxTree } from '../syntax/syntax.ts';

const CONTINUATION = String.raw`\\\n[ \t\f]*(?![ \t\f])`;
const GAP = String.raw`(?:[ \t\f]+|${CONTINUATION})*`;
/** A backslash that ends the text, or comes before an empty line, continues nothing. */
const BLANKS = /(?:[ \t\f\n]+|\\(?:\n|$))*/y;
const COMMENT = /[#!][^\n]*/y;
const KEY = new RegExp(String.raw`(?:(?:${CONTINUATION})*(?:[^ \t\f\n=:\\]+|\\[^\n]))*`, 'y');
const SEPARATOR = new RegExp(`${GAP}(?:[=:]${GAP})?`, 'y');
const VALUE = new RegExp(String.raw`(?:(?:${CONTINUATION})*(?:[^\n\\]+|\\[^\n]))*`, 'y');
const DANGLING = new RegExp(String.raw`(?:${CONTINUATION})*(?:\\$)?`, 'y');

const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' };
const DOCUMENT_SEPARATOR = /^[#!]---[ \t\f]*$/;

/** Throws a `ConfigTextError`. */
export function readProperties(text: string, origin: LayerOrigin): SyntaxTree {
  const groups: [name: string, entry: SyntaxField][][] = [[]];
  /** The first character of the last comment, if no property has followed it. */
  let commentMark: string | undefined;
  let isSplit = false;
  let previousEnd = 0;

  for (let offset = skip(BLANKS, text, 0); offset < text.length; offset = skip(BLANKS, text, offset)) {
    const comment = text.slice(offset, skip(COMMENT, text, offset));
    if (comment) {
      const beginsLine = offset === 0 || text[offset - 1] === '\n';
      // Spring takes a separator for a comment if another comment touches it.
      isSplit = beginsLine && DOCUMENT_SEPARATOR.test(comment) && comment[0] !== commentMark;
      if (!isSplit) commentMark = comment[0];
      offset += comment.length;
      continue;
    }

    const pair = readPair(text, previousEnd, offset, origin);
    if (isSplit && groups.at(-1)?.length) groups.push([]);
    groups.at(-1)?.push(pair);
    [commentMark, isSplit] = [undefined, false];
    previousEnd = offset = pair[1].place?.end as number;
  }

  const [first, ...others] = groups.map((pairs): SyntaxField => {
    const entries = pairs.map(([, entry]) => entry);
    return { node: { kind: 'map', origin, fields: new Map<PathStep, SyntaxField>(pairs), entries }, origin };
  });
  return { text, documents: [first as SyntaxField, ...others] };
}

function readPair(
  text: string,
  previousEnd: number,
  start: number,
  origin: LayerOrigin,
): [string, SyntaxField] {
  const keyEnd = skip(KEY, text, start);
  const valueStart = skip(SEPARATOR, text, keyEnd);
  const valueEnd = skip(VALUE, text, valueStart);
  const end = skip(DANGLING, text, valueEnd);

  const value = decodeProperty(text, valueStart, valueEnd);
  const node = {
    kind: 'scalar',
    origin,
    value,
    text: value,
    spelling: text.slice(valueStart, valueEnd),
  } as const;
  const above = readComments(text, previousEnd, { start, end: text.length });
  const comments = above?.filter((comment) => !DOCUMENT_SEPARATOR.test(comment));
  const field = { node, origin, key: text.slice(start, keyEnd), comments, place: { start, valueStart, end } };
  return [decodeProperty(text, start, keyEnd), field];
}

export function decodeProperty(text: string, start: number, end: number): string {
  const written = text.slice(start, end);
  if (!written.includes('\\')) return written;

  const joined = written.replace(/\\\n[ \t\f]*|(\\.)/gs, '$1');
  return joined.replace(/\\(?:u([\da-fA-F]{4})|(.))/gs, (_, hex?: string, letter = '') => {
    if (letter === 'u')
      refuseAt(text, start, 'expected four hex digits after \\u: write \\\\ for a backslash');
    return hex ? String.fromCharCode(Number.parseInt(hex, 16)) : (ESCAPES[letter] ?? letter);
  });
}
