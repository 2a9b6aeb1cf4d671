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

/** Returns the path undecoded, because the handlers decode the keys in it themselves. */
export function getPath(request: Request): string {
  const { url } = request;
  const start = url.indexOf('/', url.indexOf('//') + 2);
  const query = url.indexOf('?', start);
  return start < 0 ? '/' : url.slice(start, query < 0 ? undefined : query);
}
