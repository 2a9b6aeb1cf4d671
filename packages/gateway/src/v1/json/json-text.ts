/**
 * Preserves JSON values as the client wrote them. Parsing and serializing would change them: a number of twenty digits
 * loses precision, 1e400 becomes null, and duplicate members are dropped.
 */
import { TextMap, utf8TextOrUndefined } from '@muster/base';

/** A placeholder used during serialization. It is random, so that clients cannot forge it. */
const MARK = `json ${crypto.randomUUID()} `;
const MARKED = new RegExp(`"${MARK}(\\d+)"`, 'g');
let texts: string[] = [];

/** JSON text that `writeJson` inserts verbatim. */
export class JsonText {
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  toJSON(): string {
    texts.push(this.#text);
    return `${MARK}${texts.length - 1}`;
  }
}

export function writeJson(body: unknown): string {
  texts = [];
  const written = JSON.stringify(body);
  const parts = texts;
  texts = [];
  return parts.length === 0
    ? written
    : written.replaceAll(MARKED, (_, index) => parts[Number(index)] as string);
}

/** Finds the source text of the members named `json` in a request body. */
export class JsonMembers {
  readonly #body: Uint8Array;
  #found: Found | undefined;

  /** `body` must be valid JSON. */
  constructor(body: Uint8Array) {
    this.#body = body;
  }

  /** The JSON pointer must lead to such a member. */
  at(pointer: string): string {
    this.#found ??= jsonMembers(utf8TextOrUndefined(this.#body) as string);
    let found: Found | string = this.#found;
    for (const name of pointer.split('/')) found = (found as Found).get(name) as Found | string;
    return found as string;
  }
}

/**
 * An object or array, with the objects, arrays and `json` members in it by name or index. A map of whole pointers would
 * repeat the path for each member below it.
 */
type Found = Map<string, Found | string>;

/** Finds the outermost `json` members. The body itself has the empty name. */
function jsonMembers(text: string): Found {
  /** The innermost open object or array, and its current member name or index. */
  let open: { readonly found: Found; name: string | number } = { found: new Map(), name: '' };
  const outer: (typeof open)[] = [];
  let at = 0;
  while (at < text.length) {
    const char = text[at];
    if (char === '"' && typeof open.name === 'string') {
      const end = stringEnd(text, at);
      open.name = JSON.parse(text.slice(at, end)) as string;
      at = skipBlanks(text, text.indexOf(':', end) + 1);
      if (open.name === 'json') {
        const start = at;
        at = valueEnd(text, start);
        open.found.set('json', text.slice(start, at));
      } else if (text[at] === '"') at = stringEnd(text, at);
      continue;
    }
    if (char === '"') {
      at = stringEnd(text, at);
      continue;
    }
    if (char === '{' || char === '[') {
      const found: Found = new Map();
      open.found.set(String(open.name), found);
      outer.push(open);
      open = { found, name: char === '{' ? '' : 0 };
    } else if (char === '}' || char === ']') open = outer.pop() as typeof open;
    else if (char === ',' && typeof open.name === 'number') open.name++;
    at++;
  }
  return open.found;
}

/** Returns, in quotes, a name that an object of valid JSON has twice. It skips `json` members, which are stored as they are. */
export function repeatedName(text: string): string | undefined {
  const open: TextMap<true>[] = [];
  for (let at = 0; at < text.length; ) {
    const char = text[at];
    if (char !== '"') {
      if (char === '{') open.push(new TextMap());
      else if (char === '}') open.pop();
      at++;
      continue;
    }
    const quoted = text.slice(at, stringEnd(text, at));
    at = skipBlanks(text, at + quoted.length);
    if (text[at] !== ':') continue;
    // Names are kept in quotes, because V8 hashes a string of few digits without its seed.
    const name = quoted.includes('\\') ? JSON.stringify(JSON.parse(quoted)) : quoted;
    const names = open.at(-1) as TextMap<true>;
    if (names.has(name)) return name;
    names.set(name, true);
    if (name === '"json"') at = valueEnd(text, skipBlanks(text, at + 1));
  }
  return undefined;
}

/** Returns the offset after the closing quote. */
function stringEnd(text: string, start: number): number {
  for (let quote = text.indexOf('"', start + 1); ; quote = text.indexOf('"', quote + 1)) {
    let first = quote;
    while (text[first - 1] === '\\') first--;
    if ((quote - first) % 2 === 0) return quote + 1;
  }
}

function skipBlanks(text: string, start: number): number {
  let at = start;
  while ((text[at] as string) <= ' ') at++;
  return at;
}

function valueEnd(text: string, start: number): number {
  let depth = 0;
  for (let at = start; at < text.length; ) {
    const char = text[at] as string;
    if (char === '"') at = stringEnd(text, at);
    else if (depth === 0 && (char <= ' ' || char === ',' || char === '}' || char === ']')) return at;
    else {
      if (char === '{' || char === '[') depth++;
      else if (char === '}' || char === ']') depth--;
      at++;
    }
    if (depth === 0 && (char === '"' || char === '}' || char === ']')) return at;
  }
  return text.length;
}
