/** Values written as Go writes them. */

import { BYTES_FROM, goString, rawText } from '@muster/base';
import { toBase64 } from '@muster/contract';

/** What `goJson` takes: `undefined` fields are left out, bytes become base64, `bigint`s bare numbers. */
export type GoValue = string | number | bigint | boolean | null | Uint8Array | readonly GoValue[] | GoObject;
type GoObject = { readonly [name: string]: GoValue | undefined };

/** As Go's encoding/json: 64-bit integers bare and exact, `<`, `>`, `&` and the line separators escaped. */
export function goJson(root: GoValue): string {
  // The records of a long list have the same names.
  const quotedNames = new Map<string, string>();
  const quoteName = (name: string): string => {
    if (!quotedNames.has(name)) quotedNames.set(name, `${goString(name)}:`);
    return quotedNames.get(name) as string;
  };

  const write = (value: GoValue): string => {
    if (value === null) return 'null';
    if (typeof value === 'string') return goString(value);
    if (typeof value !== 'object') return String(value);
    if (value instanceof Uint8Array) return `"${toBase64(value)}"`;
    if (Array.isArray(value)) return `[${value.map(write).join(',')}]`;
    const members: string[] = [];
    for (const name of Object.keys(value)) {
      const member = (value as GoObject)[name];
      if (member !== undefined) members.push(quoteName(name) + write(member));
    }
    return `{${members.join(',')}}`;
  };
  return write(root);
}

/** Drops the fields that Go's `omitempty` leaves out. */
export function omitEmpty(members: GoObject): { [name: string]: GoValue } {
  const kept: { [name: string]: GoValue } = {};
  for (const name in members) if (!isEmpty(members[name])) kept[name] = members[name] as GoValue;
  return kept;
}

function isEmpty(value: GoValue | undefined): boolean {
  if (value === undefined || value === null || value === '' || value === false) return true;
  if (value === 0 || value === 0n) return true;
  return (Array.isArray(value) || value instanceof Uint8Array) && value.length === 0;
}

export const SHORT_ESCAPES: Readonly<Record<number, string>> = {
  7: '\\a',
  8: '\\b',
  9: '\\t',
  10: '\\n',
  11: '\\v',
  12: '\\f',
  13: '\\r',
  34: '\\"',
  92: '\\\\',
};
const PRINTABLE = /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u;

/** Quotes like Go's %q: unprintable characters and invalid UTF-8 bytes are escaped. */
export function goQuote(value: Uint8Array | string): string {
  const bytes = typeof value === 'string' ? Buffer.from(value) : value;
  return `"${Array.from(rawText(bytes), quotedLetter).join('')}"`;
}

function quotedLetter(letter: string): string {
  const point = letter.codePointAt(0) as number;
  const short = SHORT_ESCAPES[point];
  if (short) return short;
  if (PRINTABLE.test(letter)) return letter;
  if (!letter.isWellFormed()) return `\\x${hex(point - BYTES_FROM, 2)}`;
  if (point < 0x80) return `\\x${hex(point, 2)}`;
  return point < 0x10000 ? `\\u${hex(point, 4)}` : `\\U${hex(point, 8)}`;
}

/** `\x61\x62`, as --hex prints keys and values. */
export function hexEscaped(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex').replace(/../g, '\\x$&');
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}

const SIZE_UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'] as const;

/** Decimal units: `20 kB`, `1.5 MB`. */
export function humanBytes(bytes: number): string {
  if (bytes < 10) return `${bytes} B`;
  const power = Math.min(SIZE_UNITS.length - 1, Math.floor(Math.log(bytes) / Math.log(1000)));
  const value = Math.floor((bytes / 1000 ** power) * 10 + 0.5) / 10;
  return `${value < 10 ? value.toFixed(1) : halfToEven(value)} ${SIZE_UNITS[power]}`;
}

/** Go's %.0f. */
function halfToEven(value: number): number {
  const floor = Math.floor(value);
  return value - floor === 0.5 ? floor + (floor % 2) : Math.round(value);
}
