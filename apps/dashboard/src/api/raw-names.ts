/**
 * Keys and values are bytes. The console holds them as the strings of `rawText`, in which a byte that is not UTF-8 is a
 * lone surrogate. This converts them for URLs, for the API and for people.
 */
import { BYTES_FROM, rawBytes, rawText } from '@muster/base';
import { type EntryResource, fromBase64, toBase64, toBase64Url } from '@muster/contract';
import type { Entry } from '@muster/sdk';

/** A query parameter as the API and the console's URLs spell it: `key=…` for text, and otherwise `keyB64=…`. */
export function rawParam(name: string, raw: string): Record<string, string> {
  return raw.isWellFormed() ? { [name]: raw } : { [`${name}B64`]: toBase64Url(rawBytes(raw)) };
}

/** Reverses `rawParam`. */
export function rawOfParams(params: URLSearchParams, name: string): string | undefined {
  const base64 = params.get(`${name}B64`);
  return base64 === null ? (params.get(name) ?? undefined) : rawOfBase64(base64);
}

/** A member of a JSON body: `value` for text, and otherwise `valueBase64`. */
export function rawMember(name: string, raw: string): Record<string, string> {
  return raw.isWellFormed() ? { [name]: raw } : { [`${name}Base64`]: toBase64(rawBytes(raw)) };
}

export function rawOfBase64(base64: string): string | undefined {
  const bytes = fromBase64(base64);
  return bytes && rawText(bytes);
}

/** Its value is empty if only the keys were read. */
export type KeyEntry = Omit<Entry<string>, 'keyBytes' | 'epoch' | 'leaseId'> & {
  readonly leaseId?: string | undefined;
};

export function toKeyEntry(wire: EntryResource): KeyEntry {
  const { createRevision, modRevision, version, lease } = wire;
  const key = wire.key ?? rawOfBase64(wire.keyBase64 ?? '') ?? '';
  const value = wire.value ?? rawOfBase64(wire.valueBase64 ?? '') ?? '';
  return { key, value, createRevision, modRevision, version, leaseId: lease };
}

/** Controls, lone surrogates, and characters that take no room or turn the direction of text. */
const INVISIBLE = /[\p{Cc}\p{Cs}\p{Cf}\p{Zl}\p{Zp}]/gu;
const ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Writes what cannot be seen as an escape such as `\n` or `\xff`, except for the characters in `kept`. */
export function visible(raw: string, kept = ''): string {
  return raw.replace(INVISIBLE, (char) => {
    if (kept.includes(char)) return char;
    const code = char.codePointAt(0) as number;
    const byte = char.isWellFormed() ? (code < 0x80 ? code : undefined) : code - BYTES_FROM;
    if (byte === undefined) return `\\u{${code.toString(16)}}`;
    return ESCAPES[char] ?? `\\x${byte.toString(16).padStart(2, '0')}`;
  });
}

/** Cuts a text without splitting a surrogate pair, whose half would stand for a byte. */
export const cut = (text: string, length: number): string =>
  text.slice(0, length).replace(/[\ud800-\udbff]$/, '');

const LABEL_CHARS_MAX = 200;

/** Makes a key, a name or a remark fit for a link or a heading, whatever a client has written. */
export const label = (raw: string): string =>
  raw.length > LABEL_CHARS_MAX ? `${visible(cut(raw, LABEL_CHARS_MAX))}…` : visible(raw);
