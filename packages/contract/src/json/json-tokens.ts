/** Finds the tokens of JSON that is known to be valid. */

const BACKSLASH = 0x5c;
const QUOTE = 0x22;
/** In valid JSON, colons and commas say nothing that the brackets do not. */
const BETWEEN = /[\s,:]*/y;
const WORD = /[^\s,\]}]+/y;

/** Returns the offset of the next bracket, string, number or literal in valid JSON. */
export const tokenStart = (text: string, from: number): number => findEnd(BETWEEN, text, from);

/** Returns the offset after the token that starts at `from`. */
export function tokenEnd(text: string, from: number): number {
  const first = text[from];
  if (first === '"') return endOfString(text, from);
  return first === '{' || first === '}' || first === '[' || first === ']'
    ? from + 1
    : findEnd(WORD, text, from);
}

function findEnd(pattern: RegExp, text: string, from: number): number {
  pattern.lastIndex = from;
  pattern.test(text);
  return pattern.lastIndex;
}

/** Returns the offset after the closing quote. */
function endOfString(text: string, from: number): number {
  const quote = text.indexOf('"', from + 1);
  if (text.charCodeAt(quote - 1) !== BACKSLASH) return quote + 1;
  let at = from + 1;
  while (text.charCodeAt(at) !== QUOTE) at += text.charCodeAt(at) === BACKSLASH ? 2 : 1;
  return at + 1;
}

/** Returns the offset after the next value. */
export function valueEnd(text: string, from: number): number {
  let at = from;
  let depth = 0;
  do {
    at = tokenStart(text, at);
    if (text[at] === '{' || text[at] === '[') depth++;
    else if (text[at] === '}' || text[at] === ']') depth--;
    at = tokenEnd(text, at);
  } while (depth > 0);
  return at;
}
