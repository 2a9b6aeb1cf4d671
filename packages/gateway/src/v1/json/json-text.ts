/** Reads in a request's text what parsing it loses: the `json` members, which are stored as the client wrote them. */

import { utf8TextOrUndefined } from '@muster/base';
import { tokenEnd, tokenStart, valueEnd } from '@muster/contract';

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
