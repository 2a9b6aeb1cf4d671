/** JSON as text. It is never parsed and serialized again, which would round long numbers and reorder members. */
import { orElse } from '@muster/base';

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;
/** Deeper levels are not indented further, or the text would grow with the square of its length. */
const INDENTS_MAX = 32;

/** Returns an object or array with one member on each line, or `undefined` for any other text. */
export function indentedJson(text: string): string | undefined {
  if (!/^\s*[{[]/.test(text) || orElse(() => JSON.parse(text), undefined) === undefined) return undefined;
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
