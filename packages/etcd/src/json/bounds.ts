/**
 * A look at JSON text before it is parsed. The parser's time goes into what it builds, not into bytes: three megabytes
 * of brackets take it 1.5 s, of short strings half of that, and nobody else is served meanwhile.
 */

type JsonBounds = {
  /** Levels of arrays and objects. */
  readonly depth: number;
  /** Arrays, objects and strings together, names of members too. */
  readonly parts: number;
};

/** What one request may be made of: a transaction of 10,000 puts has 70,000 parts. */
export const JSON_PARTS_MAX = 100_000;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** Which of the bounds is passed by JSON text in UTF-8, if any. The text need not be JSON. */
export function passedBound(bytes: Uint8Array, { depth, parts }: JsonBounds): keyof JsonBounds | undefined {
  // Each part is a character at least.
  if (bytes.length <= depth && bytes.length <= parts) return undefined;
  let level = 0;
  let count = 0;
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i] as number;
    if (byte === QUOTE) {
      if (++count > parts) return 'parts';
      i = endOfString(bytes, i + 1);
      // Both kinds of bracket differ in this one bit only.
    } else if ((byte | 0x20) === 0x7b) {
      if (++level > depth) return 'depth';
      if (++count > parts) return 'parts';
    } else if ((byte | 0x20) === 0x7d) {
      level--;
    }
  }
  return undefined;
}

/** So much of a string is looked through byte by byte, then the runtime finds the next quote. */
const NEAR_BYTES = 64;

/** The offset of the quote that ends a string, or the end of the text. */
function endOfString(bytes: Uint8Array, from: number): number {
  let at = from;
  while (at < bytes.length) {
    const near = Math.min(at + NEAR_BYTES, bytes.length);
    for (; at < near; at++) {
      if (bytes[at] === QUOTE) return at;
      if (bytes[at] === BACKSLASH) at++;
    }
    const plainFrom = at;
    at = bytes.indexOf(QUOTE, at);
    if (at < 0) break;
    let backslashes = 0;
    while (at - backslashes > plainFrom && bytes[at - backslashes - 1] === BACKSLASH) backslashes++;
    if (backslashes % 2 === 0) return at;
    at++;
  }
  return bytes.length;
}
