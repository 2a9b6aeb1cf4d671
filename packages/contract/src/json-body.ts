/** Parses the JSON body of a request under `/v1`. */
import { type Steps, TextMap, utf8TextOrUndefined } from '@muster/base';
import { KvError } from './errors.ts';
import { JSON_PARTS_MAX, LONG_JSON_NAME, measureJson } from './json/json-bounds.ts';
import { tokenEnd, tokenStart, valueEnd } from './json/json-tokens.ts';

/** For `parts`, see `measureJson`. */
export type JsonBody = { readonly value: unknown; readonly parts: number };

/** Validating or serializing more deeply nested JSON could overflow the stack. */
export const JSON_DEPTH_MAX = 256;

const PAST_BOUND = {
  depth: `the body nests deeper than ${JSON_DEPTH_MAX} levels`,
  parts: `the body has more than ${JSON_PARTS_MAX} values and member names`,
  name: `the body has ${LONG_JSON_NAME}`,
};

const refuse = (detail: string) => new KvError('BAD_REQUEST', { detail });

/** Makes each pass over the body in a step of its own. Throws BAD_REQUEST. */
export function* parseJsonBody(bytes: Uint8Array): Steps<JsonBody> {
  const { passed, parts, members } = measureJson(bytes, { depth: JSON_DEPTH_MAX, parts: JSON_PARTS_MAX });
  if (passed !== undefined) throw refuse(PAST_BOUND[passed]);
  yield;
  const text = utf8TextOrUndefined(bytes);
  if (text === undefined) throw refuse('the body is not valid UTF-8');
  const value = parseText(text);
  yield;
  // Parsing keeps one of two members with the same name.
  const hasAll = countMembers(value) === members;
  const repeated = hasAll ? undefined : repeatedName(text);
  if (repeated !== undefined) throw refuse(`an object of the body has the member ${repeated} twice`);
  return { value, parts };
}

function parseText(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw refuse(`the body is not JSON: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** Counts the members of all objects in a parsed value, whose depth must be bounded. */
function countMembers(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  const items = Array.isArray(value) ? value : Object.values(value);
  let count = Array.isArray(value) ? 0 : items.length;
  for (const item of items) count += countMembers(item);
  return count;
}

const COLON = /\s*:/y;

/** Returns, in quotes, a name that an object of valid JSON has twice. It skips `json` members, which are stored as they are. */
export function repeatedName(text: string): string | undefined {
  const open: TextMap<true>[] = [];
  for (let start = tokenStart(text, 0), end = 0; start < text.length; start = tokenStart(text, end)) {
    end = tokenEnd(text, start);
    if (text[start] === '{') open.push(new TextMap());
    else if (text[start] === '}') open.pop();
    COLON.lastIndex = end;
    if (text[start] !== '"' || !COLON.test(text)) continue;
    const quoted = text.slice(start, end);
    // Names are kept in quotes, because V8 hashes a string of few digits without its seed.
    const name = quoted.includes('\\') ? JSON.stringify(JSON.parse(quoted)) : quoted;
    const names = open.at(-1) as TextMap<true>;
    if (names.has(name)) return name;
    names.set(name, true);
    if (name === '"json"') end = valueEnd(text, end);
  }
  return undefined;
}
