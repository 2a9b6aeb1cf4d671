/**
 * Checks JSON text before it is parsed. Parse time depends on the number of values, not bytes: three megabytes of
 * brackets block the event loop for 1.5 s, and short strings for half of that. V8 keeps member names in one table for
 * the whole process, in which those that are too long to be hashed slow each other down.
 */
import { HASHED_CHARS_MAX } from '@muster/base';

type JsonBounds = {
  /** The deepest nesting of arrays and objects. */
  readonly depth: number;
  /** The total number of arrays, objects and strings, including member names. It bounds the commas too. */
  readonly parts: number;
};

/** The most parts that one request can have. A transaction of 10,000 puts has 70,000. */
export const JSON_PARTS_MAX = 100_000;

/** Says what is wrong with a text that passes the bound `name`. */
export const LONG_JSON_NAME = `a member name of more than ${HASHED_CHARS_MAX} bytes`;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const COLON = 0x3a;
const SPACE = 0x20;
const POINT = 0x2e;
const LOWER_E = 0x65;
/** A double holds every integer with this many digits. */
const EXACT_DIGITS = 15;

const isDigit = (byte: number): boolean => byte >= 0x30 && byte <= 0x39;

type JsonMeasures = {
  /** The bound that the text exceeds, if any. That of a `name` is fixed. The counts are then incomplete. */
  readonly passed: keyof JsonBounds | 'name' | undefined;
  /** The arrays, objects, strings and commas, on which the memory of the parsed value depends. */
  readonly parts: number;
  /** The members of all objects. */
  readonly members: number;
  /** Whether a number has 16 digits or more, a fraction or an exponent, so that `JSON.parse` might alter it. */
  readonly hasInexactNumber: boolean;
};

/** Returns the bound that the UTF-8 text exceeds, if any. The text need not be valid JSON. */
export function passedBound(bytes: Uint8Array, bounds: JsonBounds): JsonMeasures['passed'] {
  // Each part takes at least one byte.
  if (bytes.length <= Math.min(bounds.depth, bounds.parts, HASHED_CHARS_MAX)) return undefined;
  return measureJson(bytes, bounds).passed;
}

/** Finds out in one scan all that has to be known of a UTF-8 text before it is parsed. The text need not be valid JSON. */
export function measureJson(bytes: Uint8Array, { depth, parts }: JsonBounds): JsonMeasures {
  let passed: JsonMeasures['passed'];
  let level = 0;
  let count = 0;
  let commas = 0;
  let members = 0;
  let digits = 0;
  let hasInexactNumber = false;
  for (let i = 0; i < bytes.length && !passed; i++) {
    const byte = bytes[i] as number;
    if (digits > 0 && (byte === POINT || (byte | 0x20) === LOWER_E)) hasInexactNumber = true;
    digits = isDigit(byte) ? digits + 1 : 0;
    if (digits > EXACT_DIGITS) hasInexactNumber = true;

    if (byte === QUOTE) {
      const from = i + 1;
      i = endOfString(bytes, from);
      if (++count > parts) passed = 'parts';
      else if (i - from > HASHED_CHARS_MAX && startsWithColon(bytes, i + 1)) passed = 'name';
      // Both kinds of bracket differ in this one bit only.
    } else if ((byte | 0x20) === 0x7b) {
      if (++level > depth) passed = 'depth';
      else if (++count > parts) passed = 'parts';
    } else if ((byte | 0x20) === 0x7d) {
      level--;
    } else if (byte === COLON) {
      members++;
    } else if (byte === COMMA && ++commas > parts) {
      // A list of numbers has no other parts, and reading each number exactly is slow.
      passed = 'parts';
    }
  }
  return { passed, parts: count + commas, members, hasInexactNumber };
}

function startsWithColon(bytes: Uint8Array, from: number): boolean {
  let at = from;
  while ((bytes[at] as number) <= SPACE) at++;
  return bytes[at] === COLON;
}

/** This much of a string is scanned byte by byte; beyond it, `indexOf` finds the next quote faster. */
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
