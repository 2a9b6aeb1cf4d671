/** Renders keys and values as JSON and as raw bodies. */
import { isUtf8 } from 'node:buffer';
import { type Steps, utf8TextOrUndefined } from '@muster/base';
import { type EntryResource, idToHex, JsonText, toBase64 } from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import { jsonError, jsonErrorSteps, skipWhitespace } from './json-check.ts';

export type ValueEncoding = 'auto' | 'base64' | 'json';
type KeyName = { key: string } | { keyBase64: string };

export function keyName(key: Uint8Array): KeyName {
  const text = utf8TextOrUndefined(key);
  return text === undefined ? { keyBase64: toBase64(key) } : { key: text };
}

export function toEntry(kv: KeyValue, encoding: ValueEncoding = 'auto', keysOnly = false): EntryResource {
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
  encoding: ValueEncoding,
): Pick<EntryResource, 'value' | 'valueBase64' | 'json'> {
  if (encoding === 'base64') return { valueBase64: toBase64(value) };
  const text = utf8TextOrUndefined(value);
  if (text === undefined) return { valueBase64: toBase64(value) };
  const asJson = encoding === 'json' && jsonError(value) === undefined;
  return asJson ? { json: new JsonText(text) } : { value: text };
}

/**
 * Infers the content type from the value, so that it does not depend on which API stored it. The result is never a type
 * that a browser would execute.
 */
export function* detectContentType(value: Uint8Array): Steps<string> {
  if (!isUtf8(value)) return 'application/octet-stream';
  const first = String.fromCharCode(value[skipWhitespace(value, 0)] ?? 0);
  const isJson = '{['.includes(first) && (yield* jsonErrorSteps(value)) === undefined;
  return isJson ? 'application/json' : 'text/plain; charset=utf-8';
}
