/** The syntax of Compose's `.env` and `env_file`, for texts whose lines end in a line feed. test/interop/compose compares it with Compose itself. */

type Assignment = {
  /** The variable's name. */
  readonly name: string;
  /** The value without quotes and escapes. A name that stands alone has none. */
  readonly text: string | undefined;
  /** The line in which the assignment begins, counted from 1. */
  readonly line: number;
};

/** Throws for a mistake. The `problem` quotes no value, because the file holds secrets. */
type Fail = (line: number, problem: string) => never;

/** Gets each part of a value whose dollar signs are meant literally, for a caller that goes on to expand variables. */
type Protect = (literal: string) => string;

const BLANKS_AND_COMMENTS = /^(?:\s+|#[^\n]*)*/;
const NAME = /^(?:export\s+)?([\p{L}\p{N}_.[\]-]+)[^\S\n]*(?:([=:])[^\S\n]*|\n|$)/u;
const VALUE = /^(?:"[^"\\]*(?:\\.[^"\\]*)*"|'[^'\\]*(?:\\.[^'\\]*)*'|(?!["'])[^\n]*)/s;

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

export function parseEnvFile(content: string, fail: Fail, protect: Protect): Assignment[] {
  let rest = content;
  let currentLine = 1;
  const consume = (pattern: RegExp): readonly string[] => {
    const match = pattern.exec(rest);
    if (!match) return [];
    rest = rest.slice(match[0].length);
    currentLine += match[0].split('\n').length - 1;
    return match;
  };

  const assignments: Assignment[] = [];
  consume(BLANKS_AND_COMMENTS);
  while (rest !== '') {
    const line = currentLine;
    const [, name, separator] = consume(NAME);
    if (name === undefined) fail(line, 'expected NAME=VALUE, with a name of letters, digits and _ . - [ ]');

    const [written] = separator ? consume(VALUE) : [];
    if (separator && written === undefined) fail(line, `${name}: expected a closing quote`);

    assignments.push({ name, text: written && unquote(written, protect), line });
    consume(BLANKS_AND_COMMENTS);
  }
  return assignments;
}

function unquote(written: string, protect: Protect): string {
  const inner = written.slice(1, -1);
  if (written.startsWith("'")) return protect(inner.replaceAll("\\'", "'"));
  if (written.startsWith('"'))
    return inner.replace(/\\(0\d{0,3}|.)/g, (whole, code) => replaceEscape(whole, code, protect));
  return written.replace(/ #.*/s, '').trimEnd();
}

function replaceEscape(whole: string, code: string, protect: Protect): string {
  if (/^0[0-3][0-7]{2}$/.test(code)) return String.fromCharCode(Number.parseInt(code, 8));
  // Compose drops the zero of an octal escape that is not complete.
  if (code.startsWith('0')) return `\\${code.slice(1)}`;
  return code === '$' ? protect(code) : (ESCAPES[code] ?? whole);
}

/** Parses a file with `format: raw`, in which a value is the rest of its line as it stands. */
export function parseRawEnvFile(content: string, fail: Fail, protect: Protect): Assignment[] {
  return content.split('\n').flatMap((written, index) => {
    if (/^\s*(#|$)/.test(written)) return [];

    const line = index + 1;
    const [, name, value] = /^\s*([^\s=]+)(?:=(.*))?$/s.exec(written) ?? [];
    if (name === undefined) fail(line, 'expected NAME=VALUE, with no space in the name');
    return { name, text: value && protect(value), line };
  });
}
