/** Any bytes as a string and back, without loss, like Python's `surrogateescape` (PEP 383). */
import { binaryString, fromBinaryString, utf8, utf8TextOrUndefined } from './bytes.ts';

/** Invalid UTF-8 bytes are represented as lone surrogates from here on, which valid text never contains. */
export const BYTES_FROM = 0xdc00;
/** What looks like a UTF-8 sequence of several bytes, or else one byte beyond ASCII. */
const NON_ASCII = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;
/** Overlong forms, surrogates and code points above U+10FFFF (RFC 3629, section 4). */
const FORBIDDEN = /^(\xe0[\x80-\x9f]|\xed[\xa0-\xbf]|\xf0[\x80-\x8f]|\xf4[\x90-\xbf])/;

/** Decodes any bytes losslessly: `rawBytes` is its inverse. */
export function rawText(bytes: Uint8Array): string {
  const whole = utf8TextOrUndefined(bytes);
  if (whole !== undefined) return whole;
  return binaryString(bytes).replace(NON_ASCII, (sequence) => {
    const encoded = fromBinaryString(sequence);
    if (sequence.length > 1 && !FORBIDDEN.test(sequence)) return utf8TextOrUndefined(encoded) as string;
    return String.fromCharCode(...Array.from(encoded, (byte) => BYTES_FROM + byte));
  });
}

export function rawBytes(text: string): Uint8Array {
  if (text.isWellFormed()) return utf8(text);
  const parts = text.split(/([\udc80-\udcff])/u);
  return Uint8Array.from(
    parts.flatMap((part, i) => (i % 2 === 0 ? [...utf8(part)] : part.charCodeAt(0) - BYTES_FROM)),
  );
}
