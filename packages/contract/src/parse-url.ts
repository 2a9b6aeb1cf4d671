/** A name in DNS has 253 characters and perhaps a final dot. A port may follow. */
const HOST_CHARS_MAX = 260;
/** The time to convert an international name grows faster than its length. A longer one can be given in its ASCII form. */
const INTERNATIONAL_CHARS_MAX = 64;
const AUTHORITY = /^[^:]*:[\s/\\]*([^/\\?#]*)/;
const NOT_ASCII = /[^\0-\x7f]/;

/** Returns `undefined` if the text is no URL, or if its host is too long. */
export function parseUrl(text: string): URL | undefined {
  if (hasLongHost(text)) return undefined;
  return URL.parse(text) ?? undefined;
}

function hasLongHost(url: string): boolean {
  const [, authority = ''] = AUTHORITY.exec(url) ?? [];
  const host = authority.slice(authority.lastIndexOf('@') + 1);
  return host.length > (NOT_ASCII.test(host) ? INTERNATIONAL_CHARS_MAX : HOST_CHARS_MAX);
}
