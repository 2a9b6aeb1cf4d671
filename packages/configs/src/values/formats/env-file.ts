/** The syntax of Compose's `.env` and `env_file`, for texts whose lines end in a line feed. test/interop/application/compose compares it with Compose itself. */

type Assignment = {
  /** The variable's name. */
  readonly name: string;
  /** The value without quotes and escapes. A name that stands alone has none. */
  readonly text: string | undefined;
  /** The line in which the assignment begins, counted from 1. */
  readonly line: number;
  /** The offsets of the assignment, of its value with the quotes, and of the end of that. */
  readonly place: { readonly start: number; readonly valueStart: number; readonly end: number };
};

/** Compose reads two things unlike shells and the dotenv libraries: `A= # why` has the value `# why`, and `A:B=1` sets `A`. */
type Dialect = 'compose' | 'dotenv';

/** Throws for a mistake. The `problem` quotes no value, because the file holds secrets. */
type Fail = (line: number, problem: string) => never;

/** Gets each part of a value whose dollar signs are meant literally, for a caller that goes on to expand variables. */
type Protect = (literal: string) => string;

const BLANKS_AND_COMMENTS = /(?:\s+|#[^\n]*)*/y;
const WORD = String.raw`[\p{L}\p{N}_.[\]-]+`;
const toNamePattern = (name: string) =>
  new RegExp(String.raw`(?:export\s+)?(${name})[^\S\n]*(?:([=:])|\n|$)`, 'uy');
const NAMES = { compose: toNamePattern(WORD), dotenv: toNamePattern(`${WORD}(?:(?::${WORD})+(?==))?`) };
const GAPS = { compose: /[^\S\n]*/y, dotenv: /[^\S\n]*(?![^\S\n]|#)/y };
const QUOTED = /"[^"\\]*(?:\\.[^"\\]*)*"|'[^'\\]*(?:\\.[^'\\]*)*'/sy;
const REST_OF_LINE = /(?!["'])[^\n]*/y;
const REMARKS = { compose: / #.*/s, dotenv: /\s#.*/s };

/** What the character after a backslash stands for between double quotes. */
const ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '"': '"',
  '\\': '\\',
};

export function parseEnvFile(
  content: string,
  fail: Fail,
  protect: Protect,
  dialect: Dialect = 'compose',
): Assignment[] {
  let offset = 0;
  let currentLine = 1;
  const consume = (pattern: RegExp): readonly string[] => {
    pattern.lastIndex = offset;
    const match = pattern.exec(content);
    if (!match) return [];
    offset += match[0].length;
    currentLine += match[0].split('\n').length - 1;
    return match;
  };
  const consumeValue = (): string | undefined =>
    consume(QUOTED)[0] ?? consume(REST_OF_LINE)[0]?.replace(REMARKS[dialect], '').trimEnd();

  const assignments: Assignment[] = [];
  consume(BLANKS_AND_COMMENTS);
  while (offset < content.length) {
    const [start, line] = [offset, currentLine];
    const [, name, separator] = consume(NAMES[dialect]);
    if (name === undefined) fail(line, 'expected NAME=VALUE, with a name of letters, digits and _ . - [ ]');

    consume(GAPS[dialect]);
    const valueStart = offset;
    const written = separator && consumeValue();
    if (separator && written === undefined) fail(line, `${name}: expected a closing quote`);

    const place = { start, valueStart, end: valueStart + (written?.length ?? 0) };
    assignments.push({ name, text: written && unquote(written, protect), line, place });
    consume(BLANKS_AND_COMMENTS);
  }
  return assignments;
}

function unquote(written: string, protect: Protect): string {
  const inner = written.slice(1, -1);
  if (written.startsWith("'")) return protect(inner.replaceAll("\\'", "'"));
  if (written.startsWith('"'))
    return inner.replace(/\\(0\d{0,3}|.)/g, (whole, code) => replaceEscape(whole, code, protect));
  return written;
}

function replaceEscape(whole: string, code: string, protect: Protect): string {
  if (/^0[0-3][0-7]{2}$/.test(code)) return String.fromCharCode(Number.parseInt(code, 8));
  // Compose drops the zero of an octal escape that is not complete.
  if (code.startsWith('0')) return `\\${code.slice(1)}`;
  return code === '$' ? protect(code) : (ESCAPES[code] ?? whole);
}

/** Parses a file with `format: raw`, in which a value is the rest of its line as it stands. */
export function parseRawEnvFile(content: string, fail: Fail, protect: Protect): Omit<Assignment, 'place'>[] {
  return content.split('\n').flatMap((written, index) => {
    if (/^\s*(#|$)/.test(written)) return [];

    const line = index + 1;
    const [, name, value] = /^\s*([^\s=]+)(?:=(.*))?$/s.exec(written) ?? [];
    if (name === undefined) fail(line, 'expected NAME=VALUE, with no space in the name');
    return { name, text: value && protect(value), line };
  });
}
