import { isUtf8 } from 'node:buffer';
import { utf8TextOrUndefined } from '@muster/base';

/** Invalid UTF-8 bytes are represented as lone surrogates from here on, which valid text never contains. */
export const BYTES_FROM = 0xdc00;
/** What looks like a UTF-8 sequence of several bytes, or else one byte beyond ASCII. */
const NON_ASCII = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;

/** Decodes any bytes losslessly: `bytesOf` is its inverse. */
export function textOf(bytes: Uint8Array): string {
  const whole = utf8TextOrUndefined(bytes);
  if (whole !== undefined) return whole;
  return Buffer.from(bytes)
    .toString('latin1')
    .replace(NON_ASCII, (sequence) => {
      const encoded = Buffer.from(sequence, 'latin1');
      if (isUtf8(encoded)) return encoded.toString();
      return String.fromCharCode(...Array.from(encoded, (byte) => BYTES_FROM + byte));
    });
}

export function bytesOf(text: string): Uint8Array {
  const encoder = new TextEncoder();
  if (text.isWellFormed()) return encoder.encode(text);
  const parts = text.split(/([\udc80-\udcff])/u);
  return Uint8Array.from(
    parts.flatMap((part, i) => (i % 2 === 0 ? [...encoder.encode(part)] : part.charCodeAt(0) - BYTES_FROM)),
  );
}
