/** Encodes headers that come from HTTP/1.1 or from a program, and so may not obey the rules of HTTP/2 yet. */
import { encodeFields, FIELD_NAME, FIELD_VALUE } from './hpack.ts';
import { CONNECTION_HEADERS } from './request-head.ts';

/** A name or a value cannot be sent. */
export class InvalidHeaderError extends Error {}

/**
 * Returns the field block for `pseudoHeaders` and `headers`, which are both alternating names and values. A value may also be a list, or
 * `undefined`. It leaves out `Host` and the headers that concern a connection of HTTP/1.1. Throws `InvalidHeaderError`.
 */
export function encodeHeaders(pseudoHeaders: readonly string[], headers: readonly unknown[]): Buffer {
  const fields: string[] = [];
  for (let i = 0; i < pseudoHeaders.length; i += 2)
    addField(fields, pseudoHeaders[i] as string, pseudoHeaders[i + 1]);

  for (let i = 0; i < headers.length; i += 2) {
    const name = String(headers[i]).toLowerCase();
    const value = headers[i + 1];
    if (value === undefined || isOfHttp1(name, value)) continue;
    if (name.startsWith(':') || !FIELD_NAME.test(name))
      throw new InvalidHeaderError(`expected the name of a header, got ${JSON.stringify(name)}`);

    if (Array.isArray(value)) for (const item of value) addField(fields, name, item);
    else addField(fields, name, value);
  }
  return encodeFields(fields);
}

function isOfHttp1(name: string, value: unknown): boolean {
  if (name === 'te') return value !== 'trailers';
  return name === 'host' || name === 'http2-settings' || CONNECTION_HEADERS.has(name);
}

function addField(fields: string[], name: string, value: unknown): void {
  const text = String(value ?? '');
  if (!FIELD_VALUE.test(text))
    throw new InvalidHeaderError(`the header ${name} has a control character, or one beyond Latin-1`);
  fields.push(name, text);
}
