/** Tells whether bytes are JSON without building the value, which cannot be paused and can take 200 ms. */
import { isUtf8 } from 'node:buffer';
import { runSteps, type Steps } from '@muster/base';
import { JSON_DEPTH_MAX } from '@muster/contract';
import { JsonScanner, TOO_DEEP } from '@muster/etcd';

/** Returns what is wrong with the bytes, such as `is not valid UTF-8`, or `undefined` if they are one JSON value. */
export const jsonError = (bytes: Uint8Array): string | undefined => runSteps(jsonErrorSteps(bytes));

/** Does the work of `jsonError` in steps. */
export function* jsonErrorSteps(bytes: Uint8Array): Steps<string | undefined> {
  if (!isUtf8(bytes)) return 'is not valid UTF-8';
  const scanner = new JsonScanner(JSON_DEPTH_MAX);
  const found = yield* scanner.scanInSteps(bytes);
  if (found.type === 'error')
    return found.text === TOO_DEEP
      ? `nests deeper than ${JSON_DEPTH_MAX} levels`
      : `is not JSON: ${found.text}`;
  if (found.type === 'value')
    return skipWhitespace(bytes, found.end) === bytes.length
      ? undefined
      : 'is not JSON: text follows the value';
  return scanner.finish() === 'value' ? undefined : 'is not JSON: it ends too early';
}

/** Returns the offset of the first byte from `from` on that is not white space in JSON. */
export function skipWhitespace(bytes: Uint8Array, from: number): number {
  let at = from;
  while (bytes[at] === 0x20 || bytes[at] === 0x0a || bytes[at] === 0x0d || bytes[at] === 0x09) at++;
  return at;
}
