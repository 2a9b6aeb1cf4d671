/** Control characters, line separators and bidirectional overrides, which can make a terminal show false text. */
const CONTROLS = /[^\P{Cc}\t]|[\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu;

/** Makes untrusted text safe for one line of a terminal or log by escaping control characters as `\uXXXX`. */
export function printable(text: string): string {
  return text.replace(CONTROLS, escaped);
}

/** Like `printable`, but keeps newlines. */
export function printableLines(text: string): string {
  return text.split('\n').map(printable).join('\n');
}

/** Cuts the middle out of a text that is longer than `charsMax`. An error's ends say what was wrong and what was expected. */
export function abridged(text: string, charsMax = 1024): string {
  if (text.length <= charsMax) return text;
  const kept = Math.floor((charsMax - 1) / 2);
  return `${text.slice(0, kept)}…${text.slice(-kept)}`.toWellFormed();
}

const GO_ESCAPES = /[<>&\u2028\u2029]/g;

/** Encodes as Go's encoding/json does, which also escapes `<`, `>`, `&`, U+2028 and U+2029. */
export function goString(text: string | readonly string[]): string {
  return JSON.stringify(text).replace(GO_ESCAPES, escaped);
}

const escaped = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
