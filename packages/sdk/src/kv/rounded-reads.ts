/**
 * `JSON.parse` rounds long numbers, and a program that writes the value back would store them rounded. Numbers cannot carry
 * their digits, so the text of such a read is remembered under its key, and a write of that key takes the digits from there.
 */
import { findRoundedNumbers, restoreNumbers } from '@muster/contract/client';
import { MusterError } from '../core/errors.ts';
import { ROUNDED_READS_CHARS_MAX } from '../core/limits.ts';

/** An entry takes about as much memory as so many characters, besides its key and its text. */
const ENTRY_CHARS = 200;

type RoundedRead = {
  /** What the read counts against the limit. */
  readonly chars: number;
  /** Puts the digits into what `codec`, or else `JSON.stringify`, has written. As a method it stays out of pages without `jsonCodec`. */
  restore(written: string, codec: object | undefined): string;
};

/** The codecs that write with `JSON.stringify`, and so cannot mean the last digits of a long number. */
export const roundingCodecs = /* @__PURE__ */ new WeakSet<object>();

/** The keys whose last read as JSON has rounded a number, with the oldest read first. */
export const roundedReads = /* @__PURE__ */ new Map<string, RoundedRead>();
let totalChars = 0;

/** Notes that `JSON.parse` has read `text` as the value of `key`. */
export function noteRead(key: string, text: string): void {
  forget(key);
  if (findRoundedNumbers(text).length === 0) return;

  const chars = ENTRY_CHARS + (key + text).length;
  for (const oldest of roundedReads.keys()) {
    if (totalChars + chars <= ROUNDED_READS_CHARS_MAX) break;
    forget(oldest);
  }
  totalChars += chars;
  const restore: RoundedRead['restore'] = (written, codec) =>
    codec && !roundingCodecs.has(codec) ? written : restoreNumbers(written, text, refuse(key));
  roundedReads.set(key, { chars, restore });
}

function forget(key: string): void {
  totalChars -= roundedReads.get(key)?.chars ?? 0;
  roundedReads.delete(key);
}

const refuse = (key: string) => (number: string) => {
  const remedy = 'use jsonCodec(schema, LosslessJSON) with the package lossless-json, or write text';
  throw new MusterError('BAD_REQUEST', `a write of ${key} would alter its number ${number}: ${remedy}`);
};
