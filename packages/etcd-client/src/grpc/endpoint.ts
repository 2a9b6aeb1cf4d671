import { withDefaultHost, withoutBrackets } from '@muster/base';

/** The address of a member. */
export type MemberEndpoint = {
  /** The URL as it was given. It identifies the connection. */
  readonly url: string;
  /** The host and the port, as a URL has them. */
  readonly authority: string;
  /** The host's name or IP address, without brackets. That of a Unix socket is `localhost`. */
  readonly host: string;
  readonly port: number;
  /** A Unix socket, which is dialled instead of the host and the port. */
  readonly socketPath?: string;
  readonly secure: boolean;
};

const DEFAULT_PORT = 2379;
const THIS_MACHINE = { authority: 'localhost', host: 'localhost', port: DEFAULT_PORT } as const;

/** Returns whether the URL asks for TLS. Unlike `parseEndpoint`, it takes any text. */
export const isSecure = (url: string): boolean => /^(https|unixs):/.test(url);

/**
 * Parses `http://host:port` or `host:port` (plain), `https://host:port` (TLS), and `unix:path` or `unixs:path` (Unix
 * sockets). Throws a `TypeError` for anything else.
 */
export function parseEndpoint(url: string): MemberEndpoint {
  const unix = /^unix(s?):(?:\/\/)?(.+)$/.exec(url);
  if (unix) return { url, ...THIS_MACHINE, socketPath: unix[2] as string, secure: unix[1] === 's' };
  const address = withDefaultHost(url);
  const match = /^(?:(https?):\/\/)?(\[[0-9a-fA-F:.]+\]|[^/:?#[\]]+)(?::(\d{1,5}))?\/?$/.exec(address);
  const port = Number(match?.[3] ?? DEFAULT_PORT);
  if (!match || port > 65_535 || port === 0) {
    throw new TypeError(
      `endpoint ${JSON.stringify(url)}: expected http://host:port, https://host:port or host:port`,
    );
  }
  const host = withoutBrackets(match[2] as string);
  return { url, authority: `${match[2]}:${port}`, host, port, secure: match[1] === 'https' };
}
