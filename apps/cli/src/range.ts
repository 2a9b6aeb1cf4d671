import { prefixEnd, utf8TextOrUndefined } from '@muster/base';
import { badArgs } from './failure.ts';
import { sequenceLength } from './print/go-text.ts';

const FROM_HERE = Uint8Array.of(0);

/** Invalid UTF-8 bytes are represented as lone surrogates from here on, which valid text never contains. */
const BYTES_FROM = 0xdc00;

/** Decodes any bytes losslessly: `bytesOf` is its inverse. */
export function textOf(bytes: Uint8Array): string {
  const whole = utf8TextOrUndefined(bytes);
  if (whole !== undefined) return whole;
  let text = '';
  for (let at = 0; at < bytes.length; ) {
    const size = sequenceLength(bytes, at);
    if (size === 0) text += String.fromCharCode(BYTES_FROM + (bytes[at] as number));
    else text += Buffer.from(bytes.subarray(at, at + size)).toString();
    at += size || 1;
  }
  return text;
}

export function bytesOf(text: string): Uint8Array {
  const encoder = new TextEncoder();
  if (text.isWellFormed()) return encoder.encode(text);
  const parts = text.split(/([\udc80-\udcff])/u);
  return Uint8Array.from(
    parts.flatMap((part, i) => (i % 2 === 0 ? [...encoder.encode(part)] : part.charCodeAt(0) - BYTES_FROM)),
  );
}

export type KeyRange = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };

/** Builds a range from the arguments as etcdctl does. With --prefix or --from-key, an empty key means all keys. */
export function rangeOf(
  args: readonly string[],
  flags: { readonly prefix: boolean; readonly 'from-key': boolean },
): KeyRange {
  if (flags.prefix && flags['from-key']) {
    throw badArgs('`--prefix` and `--from-key` cannot be set at the same time, choose one');
  }
  const [first = '', end] = args;
  if (end !== undefined && (flags.prefix || flags['from-key'])) {
    throw badArgs('too many arguments, only accept one argument when `--prefix` or `--from-key` is set');
  }
  if (flags.prefix) return prefixRange(first);
  const key = bytesOf(first);
  if (flags['from-key']) return { key: key.length === 0 ? FROM_HERE : key, rangeEnd: FROM_HERE };
  return end === undefined ? { key } : { key, rangeEnd: bytesOf(end) };
}

/** The empty prefix selects all keys. */
export function prefixRange(prefix: string): Required<KeyRange> {
  const key = bytesOf(prefix);
  return { key: key.length === 0 ? FROM_HERE : key, rangeEnd: prefixEnd(key) };
}
