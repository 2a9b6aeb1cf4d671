/**
 * Removes an instance's path prefix from the `Location` of a redirect. The client resolves that header against the
 * service's name, and the next request gets the prefix of whichever instance receives it.
 */

export function isRedirect(status: number): boolean {
  return status >= 300 && status < 400;
}

/** Returns the location unchanged unless it is a path under the prefix. */
export function withoutPrefix(location: string, prefix: string): string {
  if (!location.startsWith(prefix)) return location;
  const rest = location.slice(prefix.length);
  if (/^($|[?#])/.test(rest)) return `/${rest}`;
  if (!rest.startsWith('/')) return location;
  // The dot segment keeps a path such as `//host` from naming another host.
  return /^\/[/\\\t]/.test(rest) ? `/.${rest}` : rest;
}

/** Rewrites raw headers, a list of alternating names and values, in place. */
export function removePrefix(headers: unknown, prefix: string): void {
  if (!Array.isArray(headers)) return;
  for (let i = 0; i < headers.length; i += 2) {
    if (String(headers[i]).toLowerCase() !== 'location') continue;
    headers[i + 1] = Buffer.from(withoutPrefix(headers[i + 1].toString('latin1'), prefix), 'latin1');
  }
}
