import type { IncomingMessage } from 'node:http';
import { KvError } from '@muster/contract';

const SCHEME = /^bearer\s+(\S.*)$/is;
const NO_SCHEME = /^\S+$/;
/** Browsers cannot set a WebSocket's headers, so they send the token as a subprotocol. */
const TOKEN_PROTOCOL = 'bearer.';

/** Accepts a token without a scheme, as etcd does. Ignores other schemes, which may be meant for a proxy. */
export function bearerToken(authorization: string | undefined): string | undefined {
  if (authorization === undefined) return undefined;
  return NO_SCHEME.test(authorization) ? authorization : SCHEME.exec(authorization)?.[1];
}

/** If the store misses a user although the request has `Authorization`, that header was ignored. */
export function withSchemeAdvice(error: KvError, authorization: string | undefined): KvError {
  if (error.code !== 'USER_EMPTY' || authorization === undefined) return error;
  const detail = 'the Authorization header has no bearer token; expected `Authorization: Bearer <token>`';
  return new KvError('USER_EMPTY', { detail });
}

export function socketToken({ headers }: IncomingMessage): string | undefined {
  const offered = (headers['sec-websocket-protocol'] ?? '').split(',').map((protocol) => protocol.trim());
  const protocol = offered.find((name) => name.startsWith(TOKEN_PROTOCOL));
  return protocol?.slice(TOKEN_PROTOCOL.length) ?? bearerToken(headers.authorization);
}
