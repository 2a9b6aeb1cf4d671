/** Tells whether bytes are JSON without building the value, which cannot be paused and can take 200 ms. */
import { isUtf8 } from 'node:buffer';
import { runSteps, type Steps } from '@muster/base';
import { passedBound } from '@muster/contract';
import { JsonScanner } from '@muster/etcd';

/** Validating or serializing more deeply nested JSON could overflow the stack. */
export const JSON_DEPTH_MAX = 256;
const ANY_WIDTH = { depth: JSON_DEPTH_MAX, parts: Number.POSITIVE_INFINITY };
const STEP_BYTES = 32 * 1024;

/** Returns what is wrong with the bytes, such as `is not valid UTF-8`, or `undefined` if they are one JSON value. */
export const jsonFault = (bytes: Uint8Array): string | undefined => runSteps(jsonFaultSteps(bytes));

/** Does the work of `jsonFault` in steps. */
export function* jsonFaultSteps(bytes: Uint8Array): Steps<string | undefined> {
  if (!isUtf8(bytes)) return 'is not valid UTF-8';
  if (passedBound(bytes, ANY_WIDTH)) return `nests deeper than ${JSON_DEPTH_MAX} levels`;
  const scanner = new JsonScanner();
  for (let at = 0; at < bytes.length; at += STEP_BYTES) {
    const found = scanner.scan(bytes.subarray(0, at + STEP_BYTES), at);
    if (found.type === 'error') return `is not JSON: ${found.text}`;
    if (found.type === 'value')
      return afterBlanks(bytes, found.end) === bytes.length
        ? undefined
        : 'is not JSON: text follows the value';
    yield;
  }
  return scanner.finish() === 'value' ? undefined : 'is not JSON: it ends too early';
}

/** Returns the offset of the first byte from `from` on that is not white space in JSON. */
export function afterBlanks(bytes: Uint8Array, from: number): number {
  let at = from;
  while (bytes[at] === 0x20 || bytes[at] === 0x0a || bytes[at] === 0x0d || bytes[at] === 0x09) at++;
  return at;
}
