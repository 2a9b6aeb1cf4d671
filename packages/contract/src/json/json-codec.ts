/** Bytes and ids as JSON carries them. */
import { orElse } from '@muster/base';

/** The platform's decoder would skip white space. */
const BASE64 = /^[A-Za-z0-9+/_-]*={0,2}$/;

/** Standard base64 with padding. */
export function toBase64(bytes: Uint8Array): string {
  return bytes.toBase64();
}

/** The bytes of base64 in either alphabet, padded or not; `undefined` when it is not base64. */
export function fromBase64(text: string): Uint8Array | undefined {
  if (!BASE64.test(text)) return undefined;
  const standard = text.replaceAll('-', '+').replaceAll('_', '/');
  return orElse(() => Uint8Array.fromBase64(standard), undefined);
}

/** base64 in the URL-safe alphabet, without padding. */
export function toBase64Url(bytes: Uint8Array): string {
  return bytes.toBase64({ alphabet: 'base64url', omitPadding: true });
}

/** An id as 16 lowercase hex digits, two's complement for a negative one: what etcdctl prints. */
export function idToHex(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, '0');
}

/** Parses an unsigned id from 1 to 16 hex digits; `undefined` for anything else. */
export function idFromHex(text: string): bigint | undefined {
  return /^[0-9a-fA-F]{1,16}$/.test(text) ? BigInt(`0x${text}`) : undefined;
}

/** Parses a lease id, which is signed, from 1 to 16 hex digits; `undefined` for anything else. */
export function leaseIdFromHex(text: string): bigint | undefined {
  const id = idFromHex(text);
  return id === undefined ? undefined : BigInt.asIntN(64, id);
}
