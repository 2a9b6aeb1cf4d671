/**
 * smol-toml rounds fractions, and cuts times to milliseconds. So it checks the text as it is, and then reads a copy in which each number
 * and each date is replaced by its index in a list of them as they were written.
 */
import { parse, TomlError } from 'smol-toml';
import { DEPTH_MAX, TOO_DEEP, TOO_MANY_VALUES, VALUES_MAX } from './limits.ts';
import { ConfigMistake, refuseAt } from './mistake.ts';
import { toJsonNumber } from './numbers.ts';
import { pauseIfLong } from './pause.ts';
import type { Tree } from './tree.ts';

/** A number, a date or a time. */
type Literal = { readonly written: string; readonly offset: number };

/** Closing quotes are optional, so that a text with mistakes is scanned only once too. */
const STRING =
  /"""(?:[^"\\]+|\\.|"(?!""))*"{0,5}|'''(?:[^']+|'(?!''))*'{0,5}|"(?:[^"\\\n]+|\\.)*"?|'[^'\n]*'?/;
const WORD = /(?:\d{4}-\d\d-\d\d (?=\d))?[\w.:+-]+/;
const TOKEN = new RegExp(`#[^\\n]*|${STRING.source}|${WORD.source}|[=[\\]{}]`, 'gs');

const DATE_OR_TIME = /^(?:\d{4}-|\d\d:)/;

export async function parseToml(text: string): Promise<Tree> {
  const { indexed, literals } = indexLiterals(text);
  await pauseIfLong(text);
  checkSyntax(text);
  await pauseIfLong(text);
  const root = parse(indexed);
  await pauseIfLong(text);

  const convert = (value: unknown, depth: number): Tree => {
    if (typeof value === 'number') return readLiteral(text, literals[value] as Literal);
    if (typeof value !== 'object') return value as string | boolean;
    if (depth === DEPTH_MAX) throw new ConfigMistake(TOO_DEEP);
    if (Array.isArray(value)) return value.map((item) => convert(item, depth + 1));
    return new Map(
      Object.entries(value as object).map(([name, member]) => [name, convert(member, depth + 1)]),
    );
  };
  return convert(root, 0);
}

function checkSyntax(text: string): void {
  try {
    parse(text, { integersAsBigInt: 'asNeeded' });
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;

    // The further lines of the message quote the text.
    const cause = (error.message.split('\n')[0] as string).replace('Invalid TOML document: ', '');
    const linesBefore = text.split('\n', error.line - 1);
    const lineStart = linesBefore.reduce((chars, line) => chars + line.length + 1, 0);
    refuseAt(text, lineStart + error.column - 1, explain(cause));
  }
}

function explain(cause: string): string {
  if (cause.startsWith('trying to redefine')) return 'a name or a table is repeated';
  return cause === 'invalid value' ? 'expected a value: a string needs quotes' : cause;
}

/** Also refuses a text with too many parts, before the library spends time on it. */
function indexLiterals(text: string): { indexed: string; literals: Literal[] } {
  const literals: Literal[] = [];
  const openBrackets: ('list' | 'other')[] = [];
  let followsEquals = false;
  let parts = 0;

  const indexed = text.replace(TOKEN, (token: string, offset: number) => {
    if (token.startsWith('#')) return token;

    const isValue = followsEquals || openBrackets.at(-1) === 'list';
    followsEquals = token === '=';
    if (token === '[' || token === '{') openBrackets.push(token === '[' && isValue ? 'list' : 'other');
    if (token === ']' || token === '}') openBrackets.pop();
    if (openBrackets.length > DEPTH_MAX) refuseAt(text, offset, TOO_DEEP);

    parts += countParts(token, isValue);
    if (parts > VALUES_MAX) refuseAt(text, offset, TOO_MANY_VALUES);

    const isLiteral = isValue && /^[\d+in-]/.test(token);
    return isLiteral ? String(literals.push({ written: token, offset }) - 1) : token;
  });
  return { indexed, literals };
}

/** Counts a value, or the tables that a header or a dotted key names. */
function countParts(token: string, isValue: boolean): number {
  if (isValue) return token === ']' ? 0 : 1;
  if (token === '[') return 1;
  return /^["']/.test(token) ? 0 : token.split('.').length - 1;
}

/** A date or a time becomes a string as in RFC 3339, which has a `T` and seconds. */
function readLiteral(text: string, { written, offset }: Literal): Tree {
  if (!DATE_OR_TIME.test(written))
    return toJsonNumber(written.replaceAll('_', ''), (cause) => refuseAt(text, offset, cause));

  // The library takes February 30 for a day in March.
  const day = /^\d{4}-\d\d-\d\d/.exec(written)?.[0];
  if (day && !new Date(day).toISOString().startsWith(day)) refuseAt(text, offset, 'invalid date');

  const spelled = written.toUpperCase().replace(' ', 'T');
  return spelled.replace(/(?<=^|T)\d\d:\d\d(?!:)/, '$&:00');
}
