import { EMPTY_BYTES, orElse } from '@muster/base';
import { invalidArgument } from '../messages/status.ts';

/**
 * Decodes every base64 form that some etcd version accepts: the standard alphabet with padding and optional line breaks
 * and, since 3.6, the URL alphabet and missing padding. Other text throws etcd 3.5's error, which gives the offset.
 */
export function decodeBase64(text: string): Uint8Array {
  if (text.length === 0) return EMPTY_BYTES;
  const alphabet = text.includes('-') || text.includes('_') ? 'base64url' : 'base64';
  const bytes = orElse(() => Uint8Array.fromBase64(text, { alphabet }), undefined);

  const invalidAt = bytes && !hasWhiteSpace(text, bytes) ? undefined : invalidOffset(text);
  if (bytes && invalidAt === undefined) return bytes;
  throw invalidArgument(`illegal base64 data at input byte ${invalidAt}`);
}

/** The platform's decoder skips all white space, which leaves fewer bytes than the text's length promises. */
function hasWhiteSpace(text: string, { length }: Uint8Array): boolean {
  return text.length !== (text.endsWith('=') ? 4 * Math.ceil(length / 3) : Math.ceil((4 * length) / 3));
}

export const encodeBase64 = (bytes: Uint8Array): string => bytes.toBase64();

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
