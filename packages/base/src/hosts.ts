/** The spellings of a host. A URL has an IPv6 address in brackets, and sockets, resolvers and certificates have it without. */

/** Returns a host as it stands in a URL or before a port: `::1` becomes `[::1]`, and `[::1]` stays. */
export const withBrackets = (host: string): string =>
  host.includes(':') && !host.startsWith('[') ? `[${host}]` : host;

/** Returns the host of a URL as a socket takes it: `[::1]` becomes `::1`. */
export const withoutBrackets = (host: string): string => host.replace(/^\[(.*)\]$/, '$1');

/**
 * Whether a host means the machine of whoever uses it: 127.0.0.0/8 (also mapped to IPv6), `::1`, and `localhost` with its
 * subdomains (RFC 6761). It guards passwords and keeps foreign pages out, so it knows only the spellings of a parsed URL and of
 * a socket, and any other is not loopback. `isLoopback` of the contract takes what people type.
 */
export const isLoopbackHost = (host: string): boolean =>
  /^((::ffff:)?127(\.\d+){3}|\[?::(1|ffff:7f\w\w:\w+)\]?|(.*\.)?localhost)$/.test(host);

/** Completes an endpoint such as `:2379` or `http://:2379`. As in Go, an empty host means this machine. */
export function withDefaultHost(endpoint: string): string {
  return endpoint.replace(/^(https?:\/\/)?(?=:\d)/, '$&127.0.0.1');
}
