/**
 * Removes an instance's path prefix from the `Location` of a redirect. The client resolves that header against the
 * service's name, and the next request gets the prefix of whichever instance receives it.
 */

/** Returns the location unchanged unless it is a path under the prefix, alone or in a URL of `host`. */
export function removePrefix(location: string, prefix: string, host?: string): string {
  const [origin, named] = /^(?:https?:)?\/\/([^/]+)/.exec(location) ?? [];
  if (origin && named === host) return origin + removePrefix(location.slice(origin.length), prefix);
  if (!location.startsWith(prefix)) return location;
  const rest = location.slice(prefix.length);
  if (/^($|[?#])/.test(rest)) return `/${rest}`;
  if (!rest.startsWith('/')) return location;
  // The dot segment keeps a path such as `//host` from naming another host.
  return /^\/[/\\\t]/.test(rest) ? `/.${rest}` : rest;
}
