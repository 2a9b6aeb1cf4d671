/** The spellings of a host. A URL has an IPv6 address in brackets, and sockets, resolvers and certificates have it without. */

/** Returns a host as it stands in a URL or before a port: `::1` becomes `[::1]`, and `[::1]` stays. */
export const withBrackets = (host: string): string =>
  host.includes(':') && !host.startsWith('[') ? `[${host}]` : host;

/** Returns the host of a URL as a socket takes it: `[::1]` becomes `::1`. */
export const withoutBrackets = (host: string): string => host.replace(/^\[(.*)\]$/, '$1');
