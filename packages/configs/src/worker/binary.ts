import { encodeBinaryValue } from '@muster/contract';
import { ConfigTextError } from '../values/syntax/mistake.ts';
import { hashSource, hashValue } from './hashes.ts';

/** In base64, this still fits into one request to the store. */
const BINARY_BYTES_MAX = 900 * 1024;

/** The text of a binary version is its value, so that it is stored once. */
export function toBinaryContent(bytes: Uint8Array) {
  const json = encodeBinaryValue(bytes);
  return {
    format: 'binary',
    source: json,
    json,
    hash: hashValue(json),
    sourceHash: hashSource('binary', json),
  } as const;
}

/** Works like `toBinaryContent` for a client's file, and throws a `ConfigTextError`. */
export function parseBinary(bytes: Uint8Array) {
  if (bytes.length === 0) throw new ConfigTextError('the file is empty');
  if (bytes.length > BINARY_BYTES_MAX)
    throw new ConfigTextError(
      `a binary configuration may have ${BINARY_BYTES_MAX} bytes, and this one has ${bytes.length}`,
    );
  return toBinaryContent(bytes);
}
