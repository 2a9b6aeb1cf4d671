/** Renders keys and values as JSON and as raw bodies. */
import { utf8TextOrUndefined } from '@muster/base';
import { type EntryResource, idToHex, passedBound, toBase64 } from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import { JsonText } from './json-text.ts';

/** Validating or serializing more deeply nested JSON could overflow the stack. */
export const JSON_DEPTH_MAX = 256;
const SHOWN_AS_JSON = { depth: JSON_DEPTH_MAX, parts: Number.POSITIVE_INFINITY };

export type Encoding = 'auto' | 'base64' | 'json';
type KeyName = { key: string } | { keyBase64: string };

export function keyName(key: Uint8Array): KeyName {
  const text = utf8TextOrUndefined(key);
  return text === undefined ? { keyBase64: toBase64(key) } : { key: text };
}

export function entryOf(kv: KeyValue, encoding: Encoding = 'auto', keysOnly = false): EntryResource {
  return {
    ...keyName(kv.key),
    ...(keysOnly ? {} : valueMembers(kv.value, encoding)),
    createRevision: kv.createRevision,
    modRevision: kv.modRevision,
    version: kv.version,
    ...(kv.lease === 0n ? {} : { lease: idToHex(kv.lease) }),
  };
}

function valueMembers(
  value: Uint8Array,
  encoding: Encoding,
): Pick<EntryResource, 'value' | 'valueBase64' | 'json'> {
  if (encoding === 'base64') return { valueBase64: toBase64(value) };
  const text = utf8TextOrUndefined(value);
  if (text === undefined) return { valueBase64: toBase64(value) };
  const asJson = encoding === 'json' && passedBound(value, SHOWN_AS_JSON) === undefined && isJson(text);
  return asJson ? { json: new JsonText(text) } : { value: text };
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Infers the content type from the value, so that it does not depend on which API stored it. The result is never a type
 * that a browser would execute.
 */
export function contentTypeOf(value: Uint8Array): string {
  const text = utf8TextOrUndefined(value);
  if (text === undefined) return 'application/octet-stream';
  return /^[ \n\r\t]*[{[]/.test(text) && isJson(text) ? 'application/json' : 'text/plain; charset=utf-8';
}
