import { binaryString, fromBinaryString, prefixEnd, rawBytes, rawText } from '@muster/base';
import { cut, rawParam } from './raw-names.ts';

/** The keys from `start` up to, but without, `end`. Both have one character for each byte, so they compare as keys do. */
export type ByteRange = { readonly start: string; readonly end: string };

/** It sorts after every key. */
export const INFINITY = '\u0100';

export const toBound = (key: string): string => binaryString(rawBytes(key));
export const keyOfBound = (bound: string): string => rawText(fromBinaryString(bound));

export const keyRange = (key: string): ByteRange => ({ start: toBound(key), end: `${toBound(key)}\0` });

export function prefixRange(prefix: string): ByteRange {
  const end = binaryString(prefixEnd(rawBytes(prefix)));
  return { start: toBound(prefix), end: end === '\0' ? INFINITY : end };
}

/** Returns the parts of `ranges` that lie in `outer`, in order, and joined where they touch. */
export function within(ranges: readonly ByteRange[], outer: ByteRange): ByteRange[] {
  const parts: ByteRange[] = [];
  for (const range of ranges.toSorted((a, b) => (a.start < b.start ? -1 : 1))) {
    const { start } = range.start > outer.start ? range : outer;
    const { end } = range.end < outer.end ? range : outer;
    const last = parts.at(-1);
    if (start >= end || (last && end <= last.end)) continue;
    if (last && start <= last.end) parts[parts.length - 1] = { start: last.start, end };
    else parts.push({ start, end });
  }
  return parts;
}

/** The parameters of the API that select a range. */
export function rangeParams({ start, end }: ByteRange): Record<string, string> {
  return {
    ...(start !== '' && rawParam('start', keyOfBound(start))),
    ...(end !== INFINITY && rawParam('end', keyOfBound(end))),
  };
}

/** Returns the key or prefix up to and including its last slash. */
export const getFolder = (key: string): string => key.slice(0, key.lastIndexOf('/') + 1);

/** Returns the longest prefix of both keys that ends with a whole character. */
export function commonPrefix(a: string, b: string): string {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return cut(a, length);
}
