import type { IncomingMessage } from 'node:http';

const SCHEME = /^bearer\s+(\S.*)$/is;
/** Browsers cannot set a WebSocket's headers, so they send the token as a subprotocol. */
const TOKEN_PROTOCOL = 'bearer.';

/** Ignores other schemes, which may be meant for a proxy. */
export function bearerToken(authorization: string | undefined): string | undefined {
  return authorization === undefined ? undefined : SCHEME.exec(authorization)?.[1];
}

export function socketToken({ headers }: IncomingMessage): string | undefined {
  const offered = (headers['sec-websocket-protocol'] ?? '').split(',').map((protocol) => protocol.trim());
  const protocol = offered.find((name) => name.startsWith(TOKEN_PROTOCOL));
  return protocol?.slice(TOKEN_PROTOCOL.length) ?? bearerToken(headers.authorization);
}
