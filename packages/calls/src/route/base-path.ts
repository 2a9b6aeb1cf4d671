import { MusterError } from '@muster/contract/client';

const DOT_SEGMENT = /[/\\](\.|%2e){1,2}($|[/\\#])/i;

/**
 * Appends a request's path to an instance's base path. Dot segments are resolved first, as `fetch` does it, so that they
 * cannot lead out of the base path. Returns an error for a path that still could.
 */
export function joinBasePath(prefix: string, target: string): string | MusterError {
  // A server takes the host of an absolute URL instead of `Host`.
  if (prefix === '' && (target[0] === '/' || !/^https?:\/\//i.test(target))) return target;
  const end = target.includes('?') ? target.indexOf('?') : target.length;
  let path = target.slice(0, end);
  if (path.startsWith('/')) {
    if (DOT_SEGMENT.test(path)) path = new URL(`http://host${path.replaceAll('#', '%23')}`).pathname;
    if (!climbsOut(path)) return prefix + path + target.slice(end);
  }
  const expected = 'expected a path that begins with / and stays below it, also when it is decoded';
  return new MusterError('BAD_REQUEST', `${path} would leave the instance's base path: ${expected}`);
}

/**
 * Some servers decode slashes, merge them, or cut a segment at `;` or NUL before they resolve dot segments. Others do not,
 * so any separator may lead up, but only a plain slash is sure to lead down.
 */
function climbsOut(path: string): boolean {
  let depth = 0;
  for (const segment of path.replace(/%2e/gi, '.').split('/')) {
    for (const [i, part] of segment.split(/\\|%2f|%5c/i).entries()) {
      if (/^\.\.($|;|%3b|%00)/i.test(part)) depth--;
      else if (i === 0 && !/^\.?($|;|%3b|%00)/i.test(part)) depth++;
      if (depth < 0) return true;
    }
  }
  return false;
}

/**
 * Removes an instance's path prefix from the `Location` of a redirect. The client resolves that header against the
 * service's name, and the next request gets the prefix of whichever instance receives it.
 * Returns the location unchanged unless it is a path under the prefix, alone or in a URL of `host`.
 */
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
