import { EMPTY_BYTES } from '@muster/base';
import { invalidArgument } from '../messages/status.ts';

/**
 * Decodes every base64 form that some etcd version accepts: the standard alphabet with padding and optional line breaks
 * and, since 3.6, the URL alphabet and missing padding. Other text throws etcd 3.5's error, which gives the offset.
 */
export function decodeBase64(text: string): Uint8Array {
  const length = text.length;
  if (length === 0) return EMPTY_BYTES;
  if ((length & 3) === 0) {
    const bytes = Buffer.from(text, 'base64');
    // Node skips invalid characters, so only valid text yields the expected length.
    if (bytes.length === promisedLength(text) && isPlain(text)) return bytes;
  }
  const pads = BARE_OR_URL.exec(text)?.[1]?.length;
  if (pads !== undefined && (pads === 0 ? length % 4 !== 1 : length % 4 === 0))
    return Buffer.from(text, 'base64');
  const invalidAt = invalidOffset(text);
  if (invalidAt !== undefined) throw invalidArgument(`illegal base64 data at input byte ${invalidAt}`);
  return Buffer.from(text, 'base64');
}

const BARE_OR_URL = /^(?:[A-Za-z0-9+/]+|[A-Za-z0-9_-]+)(={0,2})$/;
const SCRATCH = Buffer.alloc(64);
const PAD = 0x3d;
const FOREIGN = /[-_\u0080-\uffff]/;

/** Rules out what Node accepts silently: the URL alphabet, and the low byte of a wide character. */
function isPlain(text: string): boolean {
  if (text.length < 256) return !FOREIGN.test(text);
  // These three scans are vectorised, which the regular expression is not.
  return !text.includes('-') && !text.includes('_') && Buffer.byteLength(text) === text.length;
}

function promisedLength(text: string): number {
  const length = text.length;
  const pads = text.charCodeAt(length - 1) !== PAD ? 0 : text.charCodeAt(length - 2) !== PAD ? 1 : 2;
  return (length / 4) * 3 - pads;
}

export function encodeBase64(bytes: Uint8Array): string {
  // Asking a short array for its buffer makes V8 allocate one.
  if (bytes.length <= SCRATCH.length) {
    SCRATCH.set(bytes);
    return SCRATCH.toString('base64', 0, bytes.length);
  }
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');
}

/** Returns the offset at which Go's decoder refuses the text, if it does. Only ASCII precedes it, so it counts bytes. */
function invalidOffset(text: string): number | undefined {
  const { length } = text;
  const next = (pattern: RegExp, from: number) => from + text.slice(from).search(pattern);
  const digitsEnd = next(/[^A-Za-z0-9+/\r\n]|$/, 0);
  // The digits of the last, incomplete group of four.
  const digits = text.slice(0, digitsEnd).replace(/[\r\n]+/g, '').length % 4;
  if (digitsEnd === length) return digits === 0 ? undefined : length - digits;
  if (text[digitsEnd] !== '=' || digits < 2) return digitsEnd;
  let at = next(/[^\r\n]|$/, digitsEnd + 1);
  if (digits === 2) {
    if (text[at] !== '=') return at === length ? length : at - 1;
    at = next(/[^\r\n]|$/, at + 1);
  }
  return at === length ? undefined : at;
}
