/** Escapes of unreserved characters (RFC 3986, 2.3), except the dot, which could form a dot segment. */
const PLAIN = /%(?:3\d|[46][1-9a-f]|[57][\da]|2d|5f|7e)/gi;
const WHOLE = /^[a-z][a-z\d+.-]*:\/\/[^/?]*(.*)$/i;

/** Normalizes a request target: reduces an absolute URL to its path and query, and decodes needless escapes. */
export function normalizeTarget(target: string): string {
  if (target.startsWith('/') && !target.includes('%')) return target;
  const path = WHOLE.exec(target)?.[1];
  const local = path === undefined ? target : path.startsWith('/') ? path : `/${path}`;
  return local.replace(PLAIN, decodeURIComponent);
}

const DOT_SEGMENT = /^\/v1(?:\/[^?]*)?\/(?:\.|%2e){1,2}(?:[/?]|$)/i;

/** Returns why a target is refused. Parsing it as a URL would fail without a reason, or would name another key. */
export function targetError(target: string): string | undefined {
  if (!/[\\#.%]/.test(target)) return undefined;
  if (/^[^?]*\\/.test(target)) return 'the path contains a backslash: write it as %5C';
  if (target.startsWith('/v1/') && target.includes('#')) return 'the URL contains #: write it as %23';
  if (!DOT_SEGMENT.test(target)) return undefined;
  const remedy = target.startsWith('/v1/services/')
    ? 'service names and instance ids begin with a letter or a digit'
    : 'name such a key with /v1/kv?key=';
  return `the path has a segment . or ..: ${remedy}`;
}

/** Drops the query of a request target. */
export function parsePath(target: string): string {
  const query = target.indexOf('?');
  return query < 0 ? target : target.slice(0, query);
}

/** Splits an absolute URL without decoding it. */
export function splitUrl(url: string): { readonly path: string; readonly query: string } {
  const start = url.indexOf('/', url.indexOf('://') + 3);
  const hash = url.indexOf('#', start);
  const end = hash === -1 ? url.length : hash;
  const question = url.indexOf('?', start);
  if (question === -1 || question > end) return { path: url.slice(start, end), query: '' };
  return { path: url.slice(start, question), query: url.slice(question + 1, end) };
}

/** Returns the path undecoded, because the handlers decode the keys in it themselves. */
export function getPath({ url }: Request): string {
  return parsePath(url.slice(url.indexOf('/', url.indexOf('//') + 2)));
}
