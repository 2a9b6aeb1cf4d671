/** Builds JSON values in steps and with exact numbers, neither of which `JSON.parse` can do at a bearable cost. */
import { type Steps, setMember } from '@muster/base';
import { tokenEnd, tokenStart } from '@muster/contract';

/** A number kept as it was written, where a double could not hold it or its spelling matters. */
export class RawNumber {
  readonly source: string;
  constructor(source: string) {
    this.source = source;
  }
}

export type JsonValue =
  | null
  | boolean
  | number
  | string
  | RawNumber
  | readonly JsonValue[]
  | { readonly [name: string]: JsonValue };

type Parent = JsonValue[] | Record<string, JsonValue>;

const STEP_TOKENS = 1024;
/** Roughly the memory of one value. */
const TOKEN_BYTES = 32;
const LITERALS = new Map<string, JsonValue>([
  ['true', true],
  ['false', false],
  ['null', null],
]);

/** Builds the first value of `text`, which `JsonScanner` must have accepted. Every number becomes a `RawNumber`. */
export function* buildValue(text: string): Steps<JsonValue> {
  const outermost: JsonValue[] = [];
  const parents: Parent[] = [];
  let parent: Parent = outermost;
  let name: string | undefined;
  let at = 0;
  for (let tokens = 1; outermost.length === 0 || parent !== outermost; tokens++) {
    if (tokens % STEP_TOKENS === 0) yield STEP_TOKENS * TOKEN_BYTES;
    const from = tokenStart(text, at);
    const first = text[from];
    at = tokenEnd(text, from);
    if (first === ']' || first === '}') {
      parent = parents.pop() as Parent;
      continue;
    }
    const opened: Parent | undefined = first === '[' ? [] : first === '{' ? {} : undefined;
    const value = opened ?? parseScalar(text.slice(from, at));
    if (Array.isArray(parent)) parent.push(value);
    else if (name === undefined) name = value as string;
    else {
      // No message has this field.
      if (name !== '__proto__') setMember(parent, name, value);
      name = undefined;
    }
    if (opened === undefined) continue;
    parents.push(parent);
    parent = opened;
  }
  return outermost[0] as JsonValue;
}

function parseScalar(token: string): JsonValue {
  // This also copies the string. A slice of the text would keep the whole request alive.
  if (token[0] === '"') return JSON.parse(token) as string;
  const literal = LITERALS.get(token);
  return literal === undefined ? new RawNumber(token) : literal;
}
