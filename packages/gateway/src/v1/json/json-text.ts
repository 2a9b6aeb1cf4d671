/**
 * Reads in a request's text what parsing it loses: the `json` members, which are stored as the client wrote them, and
 * repeated names.
 */

import { TextMap, utf8TextOrUndefined } from '@muster/base';
import { tokenEnd, tokenStart } from '@muster/etcd';

/** Finds the source text of the members named `json` in a request body. */
export class JsonMembers {
  readonly #body: Uint8Array;
  #found: MemberTexts | undefined;

  /** `body` must be valid JSON of bounded depth. */
  constructor(body: Uint8Array) {
    this.#body = body;
  }

  /** The JSON pointer must lead to such a member. */
  at(pointer: string): string {
    if (this.#found === undefined) {
      this.#found = new Map();
      findMembers(utf8TextOrUndefined(this.#body) as string, 0, '', this.#found);
    }
    let found: MemberTexts | string = this.#found;
    for (const name of pointer.split('/')) found = (found as MemberTexts).get(name) as MemberTexts | string;
    return found as string;
  }
}

/**
 * An object or array, with the objects, arrays and `json` members in it by name or index. A map of whole pointers would
 * repeat the path for each member below it.
 */
type MemberTexts = Map<string, MemberTexts | string>;

/** Enters the next value under `name`, down to its outermost `json` members. Returns the offset after it. */
function findMembers(text: string, from: number, name: string, parent: MemberTexts): number {
  const start = tokenStart(text, from);
  if (name === 'json') {
    const end = valueEnd(text, start);
    parent.set(name, text.slice(start, end));
    return end;
  }
  const isObject = text[start] === '{';
  if (!isObject && text[start] !== '[') return tokenEnd(text, start);
  const found: MemberTexts = new Map();
  parent.set(name, found);
  let at = tokenStart(text, start + 1);
  for (let index = 0; text[at] !== '}' && text[at] !== ']'; index++) {
    const valueFrom = isObject ? tokenEnd(text, at) : at;
    const inner = isObject ? (JSON.parse(text.slice(at, valueFrom)) as string) : String(index);
    at = tokenStart(text, findMembers(text, valueFrom, inner, found));
  }
  return at + 1;
}

/** Counts the members of all objects in a parsed value, whose depth must be bounded. */
export function countMembers(value: unknown): number {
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

/** Returns the offset after the next value. */
function valueEnd(text: string, from: number): number {
  let at = from;
  let depth = 0;
  do {
    at = tokenStart(text, at);
    if (text[at] === '{' || text[at] === '[') depth++;
    else if (text[at] === '}' || text[at] === ']') depth--;
    at = tokenEnd(text, at);
  } while (depth > 0);
  return at;
}
