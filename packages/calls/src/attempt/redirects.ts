/**
 * Removes an instance's path prefix from the `Location` of a redirect. The client resolves that header against the
 * service's name, and the next request gets the prefix of whichever instance receives it.
 */

/** Returns the location unchanged unless it is a path under the prefix. */
function removePrefix(location: string, prefix: string): string {
  if (!location.startsWith(prefix)) return location;
  const rest = location.slice(prefix.length);
  if (/^($|[?#])/.test(rest)) return `/${rest}`;
  if (!rest.startsWith('/')) return location;
  // The dot segment keeps a path such as `//host` from naming another host.
  return /^\/[/\\\t]/.test(rest) ? `/.${rest}` : rest;
}

/** Rewrites the headers of a redirect in place: `raw`, a list of alternating names and values, and `parsed`, by lowercase name. */
export function rewriteLocation(
  prefix: string,
  status: number,
  raw: unknown,
  parsed?: { location?: unknown },
): void {
  if (!prefix || status < 300 || status >= 400) return;
  if (typeof parsed?.location === 'string') parsed.location = removePrefix(parsed.location, prefix);
  if (!Array.isArray(raw)) return;
  for (let i = 0; i < raw.length; i += 2) {
    if (String(raw[i]).toLowerCase() !== 'location') continue;
    const location = removePrefix(raw[i + 1].toString('latin1'), prefix);
    raw[i + 1] = typeof raw[i + 1] === 'string' ? location : Buffer.from(location, 'latin1');
  }
}
