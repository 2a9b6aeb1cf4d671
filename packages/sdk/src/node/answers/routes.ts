/** Names the operations of a server's requests. Most paths are recognized by their shape, which is much cheaper than making a template. */
import { isCheck, Operations } from '@muster/calls';

/** An operation of a server. */
type ServerRoute = {
  readonly name: string;
  /** It is false for a health check or a scrape. */
  readonly isBusiness: boolean;
};

const [SLASH, QUERY, BRACE, ZERO, NINE, V] = [0x2f, 0x3f, 0x7b, 0x30, 0x39, 0x76];
/** A segment such as `v2` is no id. */
const VERSION_CHARS_MAX = 4;
const FNV_PRIME = 0x01000193;

export class Routes {
  readonly #operations = new Operations();
  /** `Operations` bounds the number of routes. */
  readonly #byName = new Map<string, ServerRoute>();
  /** The routes of each method, by the shape of their template. */
  readonly #byShape = new Map<string, Map<number, ServerRoute>>();

  find(method: string, path: string, isGrpc: boolean): ServerRoute {
    const known = isGrpc ? undefined : this.#byShape.get(method)?.get(hashShape(path));
    if (known) return known;

    const { name } = this.#operations.find(method, path, isGrpc);
    return this.#byName.get(name) ?? this.#add(method, name);
  }

  #add(method: string, name: string): ServerRoute {
    const route = { name, isBusiness: !isCheck(name) };
    this.#byName.set(name, route);
    if (!name.startsWith(`${method} /`)) return route;

    const shapes = this.#byShape.get(method) ?? new Map<number, ServerRoute>();
    this.#byShape.set(method, shapes.set(hashShape(name.slice(method.length + 1)), route));
    return route;
  }
}

/** Hashes a path without its query. Segments with a digit all count as `{id}`, so `/orders/7` has the shape of its template. */
function hashShape(path: string): number {
  let hash = 0;
  let segment = 0;
  let start = 0;
  let hasDigit = false;
  for (let at = 0; ; at++) {
    const code = at < path.length ? path.charCodeAt(at) : QUERY;
    if (code !== SLASH && code !== QUERY) {
      hasDigit ||= (code >= ZERO && code <= NINE) || code === BRACE;
      segment = Math.imul(segment ^ code, FNV_PRIME);
      continue;
    }
    const isId = hasDigit && !(at - start <= VERSION_CHARS_MAX && path.charCodeAt(start) === V);
    hash = (Math.imul(hash, FNV_PRIME) + (isId ? 1 : segment) + SLASH) | 0;
    if (code === QUERY) return hash;

    segment = 0;
    start = at + 1;
    hasDigit = false;
  }
}
