/**
 * `JSON.parse` rounds long numbers, and a program that writes the value back would store them rounded. Numbers cannot carry
 * their digits, so the text of such a read is remembered under its key, and a write of that key takes the digits from there.
 * A write of another key is refused instead, because many ids round alike, and nothing says which of them is meant.
 */
import { findRoundedNumbers, findUnsafeIntegers, restoreNumbers } from '@muster/contract/client';
import { MusterError } from '../core/errors.ts';
import { ROUNDED_READS_CHARS_MAX } from '../core/limits.ts';

/** An entry takes about as much memory as so many characters, besides its key, its text and its numbers. */
const ENTRY_CHARS = 400;
const NUMBER_CHARS = 50;

type LongRead = {
  readonly text: string;
  /** What the read counts against the limit. */
  readonly chars: number;
  /** The integers beyond 2^53 that the program has got, whether or not they were rounded. */
  readonly unsafeIntegers: ReadonlySet<number>;
  /** The digits of each rounded number, by the value that the program has got. */
  readonly originals: ReadonlyMap<number, string>;
};

/** The codecs that write with `JSON.stringify`, and so cannot mean the last digits of a long number. */
export const roundingCodecs = /* @__PURE__ */ new WeakSet<object>();

/** The keys whose last read as JSON had a long number, with the oldest read first. */
const reads = /* @__PURE__ */ new Map<string, LongRead>();
let totalChars = 0;

/** The first read of a long number sets this, so that its code stays out of pages without `jsonCodec`. */
export let keepDigits: typeof restoreOrRefuse | undefined;

/** Notes that `JSON.parse` has read `text` as the value of `key`. */
export function noteRead(key: string, text: string): void {
  forget(key);
  const rounded = findRoundedNumbers(text);
  const unsafe = findUnsafeIntegers(text);
  const numberCount = rounded.length + unsafe.length;
  if (numberCount === 0) return;

  const chars = ENTRY_CHARS + (key + text).length + numberCount * NUMBER_CHARS;
  for (const oldest of reads.keys()) {
    if (totalChars + chars <= ROUNDED_READS_CHARS_MAX) break;
    forget(oldest);
  }
  totalChars += chars;
  const originals = new Map(rounded.map((number) => [Number(number), number]));
  reads.set(key, { text, chars, unsafeIntegers: new Set(unsafe), originals });
  keepDigits = restoreOrRefuse;
}

function forget(key: string): void {
  totalChars -= reads.get(key)?.chars ?? 0;
  reads.delete(key);
}

/** Puts the digits into what `codec`, or else `JSON.stringify`, has written for `key`. Throws if it cannot. */
function restoreOrRefuse(key: string, written: string, codec: object | undefined): string {
  if (codec && !roundingCodecs.has(codec)) return written;

  const own = reads.get(key);
  const added = findUnsafeIntegers(written).filter((value) => !own?.unsafeIntegers.has(value));
  if (added.length > 0) refuseCopies(key, new Set(added));

  if (!own?.originals.size) return written;
  return restoreNumbers(written, own.text, (number) => refuse(key, `its number ${number}`));
}

/** Throws if one of `values` is what a read has made of another integer. */
function refuseCopies(key: string, values: ReadonlySet<number>): void {
  for (const [source, { originals }] of reads) {
    for (const [value, number] of originals) {
      if (values.has(value)) refuse(key, `the number ${number} from ${source}`);
    }
  }
}

function refuse(key: string, what: string): never {
  const remedy = 'use jsonCodec(schema, LosslessJSON) with the package lossless-json, or write text';
  throw new MusterError('BAD_REQUEST', `a write of ${key} would alter ${what}: ${remedy}`);
}
