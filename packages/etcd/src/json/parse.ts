/**
 * Parses the bytes of a request. One scan checks the bounds, and tells whether `JSON.parse` would be quick and exact. If not, the
 * value is built in steps: with a reviver, a transaction of 10,000 puts would occupy the event loop ten times as long.
 */
import { orElse, runSteps, type Steps } from '@muster/base';
import { JSON_PARTS_MAX, LONG_JSON_NAME, measureJson } from '@muster/contract';
import { invalidArgument } from '../messages/status.ts';
import { JsonScanner, MAX_JSON_DEPTH, TOO_DEEP } from './scanner.ts';
import { buildValue, type JsonValue } from './values.ts';

const BOUNDS = { depth: MAX_JSON_DEPTH, parts: JSON_PARTS_MAX };
const PAST_BOUND = {
  depth: TOO_DEEP,
  parts: `the request has more than ${JSON_PARTS_MAX} values and member names`,
  name: `the request has ${LONG_JSON_NAME}`,
};
/** `JSON.parse` takes about a millisecond for this many parts, which is more than a transaction of 128 operations has. */
const QUICK_PARTS = 4096;

/**
 * Parses the first JSON value of a body and ignores the rest; returns `undefined` if there is none. Numbers are exact
 * integers or `RawNumber`s. Throws INVALID_ARGUMENT with Go's error text.
 */
export function parseFirst(body: Buffer): JsonValue | undefined {
  return parseAtOnce(body) ?? runSteps(parseScanned(body));
}

/** Like `parseFirst`, in steps if the body is dense or unusual. */
export function* parseFirstInSteps(body: Buffer): Steps<JsonValue | undefined> {
  return parseAtOnce(body) ?? (yield* parseScanned(body));
}

/** Parses like Go's `json.Unmarshal`, which allows only white space around the value. */
export function parseWhole(text: string): JsonValue {
  const bytes = Buffer.from(`${text} `);
  const found = new JsonScanner().scan(bytes, 0);
  if (found.type === 'error') throw invalidArgument(found.text);
  if (found.type === 'more') throw invalidArgument('unexpected end of JSON input');

  const rest = bytes.toString('utf8', found.end).trimStart();
  if (rest !== '') throw invalidArgument(`invalid character '${rest[0]}' after top-level value`);
  return parseFirst(bytes) as JsonValue;
}

/** Checks the bounds. Returns `undefined` unless `JSON.parse` is quick and exact for this body. */
function parseAtOnce(body: Buffer): JsonValue | undefined {
  const { passed, parts, hasInexactNumber } = measureJson(body, BOUNDS);
  if (passed !== undefined) throw invalidArgument(PAST_BOUND[passed]);
  if (parts > QUICK_PARTS || hasInexactNumber) return undefined;
  // After an error, either text follows the first value, or the error needs Go's wording. The scanner handles both.
  return orElse(() => JSON.parse(body.toString()) as JsonValue, undefined);
}

function* parseScanned(body: Buffer): Steps<JsonValue | undefined> {
  const scanner = new JsonScanner();
  const found = yield* scanner.scanInSteps(body);
  if (found.type === 'error') throw invalidArgument(found.text);
  if (found.type === 'value') return yield* buildValue(body.toString('utf8', 0, found.end));
  switch (scanner.finish()) {
    case 'nothing':
      return undefined;
    case 'truncated':
      throw invalidArgument('unexpected EOF');
    case 'value':
      return yield* buildValue(body.toString());
  }
}
