/** JSON as text. It is never parsed and serialized again, which would round long numbers and reorder members. */
import { whyNotJson } from '@muster/contract';
import { type ParseError, parse, printParseErrorCode } from 'jsonc-parser';

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;
/** Deeper levels are not indented further, or the text would grow with the square of its length. */
const INDENTS_MAX = 32;

/** Returns an object or array with one member on each line, or `undefined` for any other text. */
export function indentedJson(text: string): string | undefined {
  if (!/^\s*[{[]/.test(text) || whyNotJson(text) !== undefined) return undefined;
  let depth = 0;
  const newLine = () => `\n${'  '.repeat(Math.min(depth, INDENTS_MAX))}`;
  const spaced = (token: string): string => {
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
    if (token === '{' || token === '[' || token === ',') return token + newLine();
    if (token === '}' || token === ']') return newLine() + token;
    if (token === ':') return ': ';
    return /^[{[]/.test(token) ? token.replace(/\s+/, '') : token;
  };
  return (text.match(TOKEN) ?? []).map(spaced).join('');
}

/**
 * Returns a text such as `Line 2, column 7: comma expected`. Browsers word their errors differently, and Chromium leaves
 * the position out of some, so a parser finds it.
 */
export function jsonMistake(text: string): string | undefined {
  const said = whyNotJson(text);
  if (said === undefined) return undefined;
  const errors: ParseError[] = [];
  try {
    parse(text, errors, { disallowComments: true });
  } catch {
    // The parser is recursive, so deep nesting ends it.
  }
  const [first] = errors;
  if (!first) return said;
  const lines = text.slice(0, first.offset).split('\n');
  const what = printParseErrorCode(first.error)
    .replace('EndOfFile', 'EndOfText')
    .replace(/\B[A-Z]/g, ' $&')
    .toLowerCase();
  const column = [...(lines.at(-1) as string)].length + 1;
  return `Line ${lines.length}, column ${column}: ${what}`;
}
