import { withDefaultHost, withoutBrackets } from '@muster/base';

/** The address of a member. */
export type MemberEndpoint = {
  /** The URL as it was given. It identifies the connection. */
  readonly url: string;
  /** The address in the form that grpc-js dials. */
  readonly target: string;
  /** The host's name or IP address, without brackets. A Unix socket has none. */
  readonly host?: string;
  readonly secure: boolean;
};

const DEFAULT_PORT = '2379';

/** Returns whether the URL asks for TLS. Unlike `parseEndpoint`, it takes any text. */
export const isSecure = (url: string): boolean => /^(https|unixs):/.test(url);

/**
 * Parses `http://host:port` or `host:port` (plain), `https://host:port` (TLS), and `unix:path` or `unixs:path` (Unix
 * sockets). Throws a `TypeError` for anything else.
 */
export function parseEndpoint(url: string): MemberEndpoint {
  const unix = /^unix(s?):(?:\/\/)?(.+)$/.exec(url);
  if (unix) return { url, target: `unix:${unix[2]}`, secure: unix[1] === 's' };
  const address = withDefaultHost(url);
  const match = /^(?:(https?):\/\/)?(\[[0-9a-fA-F:.]+\]|[^/:?#[\]]+)(?::(\d{1,5}))?\/?$/.exec(address);
  const port = match?.[3] ?? DEFAULT_PORT;
  if (!match || Number(port) > 65_535 || Number(port) === 0) {
    throw new TypeError(
      `endpoint ${JSON.stringify(url)}: expected http://host:port, https://host:port or host:port`,
    );
  }
  const host = withoutBrackets(match[2] as string);
  return { url, target: `dns:${match[2]}:${port}`, host, secure: match[1] === 'https' };
}
