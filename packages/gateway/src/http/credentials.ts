/** Finds a client's credentials in the headers of each API, and in its certificate. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { KvError } from '@muster/contract';
import type { Credentials } from '@muster/registry';
import { firstValue } from './node-bindings.ts';

const SCHEME = /^bearer\s+(?=\S)/i;
const NO_SCHEME = /^\S+$/;
/** Browsers cannot set a WebSocket's headers, so they send the token as a subprotocol. */
const TOKEN_PROTOCOL = 'bearer.';
/** etcd's sockets take the token as a second subprotocol after this one. */
export const BEARER_PROTOCOL = 'Bearer';

/** Accepts a token without a scheme, as etcd does. Ignores other schemes, which may be meant for a proxy. */
export function bearerToken(authorization: string | undefined): string | undefined {
  if (authorization === undefined) return undefined;
  const scheme = SCHEME.exec(authorization)?.[0];
  if (scheme) return authorization.slice(scheme.length);
  return NO_SCHEME.test(authorization) ? authorization : undefined;
}

/** Hashing a shorter token anew costs less than remembering it. */
const LONG_TOKEN_CHARS = 128;
const lastTokens = new WeakMap<Socket, { authorization: string; token: string | undefined }>();

/**
 * Does as `bearerToken`, but returns the same string for as long as a connection repeats its header. V8 keeps the hash with
 * the string, and would otherwise compute it over a JWT's kilobyte for each request.
 */
export function readBearerToken(authorization: string | undefined, socket?: Socket): string | undefined {
  if (!socket || !authorization || authorization.length < LONG_TOKEN_CHARS) return bearerToken(authorization);
  const last = lastTokens.get(socket);
  if (last?.authorization === authorization) return last.token;
  const token = bearerToken(authorization);
  lastTokens.set(socket, { authorization, token });
  return token;
}

/**
 * Also accepts HTTP Basic (RFC 7617), for Prometheus, which cannot log in. No response may ask for it, because a browser
 * would then prompt for a password and send it unasked from then on. Throws AUTH_FAILED if it is malformed.
 */
export function staticCredentials(
  authorization: string | undefined,
  certificate?: string,
): Credentials | undefined {
  const basic = /^basic\s+(.*)$/is.exec(authorization ?? '')?.[1];
  if (basic === undefined) {
    const token = bearerToken(authorization) ?? certificate;
    return token === undefined ? undefined : { token };
  }
  const text = Buffer.from(basic, 'base64').toString();
  const colon = text.indexOf(':');
  if (colon > 0) return { user: text.slice(0, colon), password: text.slice(colon + 1) };
  throw new KvError('AUTH_FAILED', { detail: 'Authorization: `Basic` and name:password in base64 expected' });
}

/** If the store misses a user although the request has `Authorization`, that header was ignored. */
export function withSchemeAdvice(error: KvError, authorization: string | undefined): KvError {
  if (error.code !== 'USER_EMPTY' || authorization === undefined) return error;
  const detail = 'the Authorization header has no bearer token; expected `Authorization: Bearer <token>`';
  return new KvError('USER_EMPTY', { detail });
}

export function socketToken(headers: IncomingHttpHeaders): string | undefined {
  const offered = (headers['sec-websocket-protocol'] ?? '').split(',').map((protocol) => protocol.trim());
  const protocol = offered.find((name) => name.startsWith(TOKEN_PROTOCOL));
  return protocol?.slice(TOKEN_PROTOCOL.length) ?? bearerToken(headers.authorization);
}

export function etcdToken(headers: IncomingHttpHeaders): string | undefined {
  const token = firstValue(
    headers['grpc-metadata-token'] ?? headers['grpc-metadata-authorization'] ?? headers.authorization,
  );
  return token && withoutScheme(token);
}

/** The cookie wins over the subprotocol, as in etcd. */
export function etcdSocketToken(headers: IncomingHttpHeaders): string | undefined {
  const fromCookie = /(?:^|;\s*)token=([^;]*)/.exec(headers.cookie ?? '')?.[1];
  const protocol = headers['sec-websocket-protocol'];
  if (fromCookie !== undefined || protocol === undefined) return fromCookie;
  const [scheme, token] = protocol.split(',').map((part) => part.trim());
  return scheme === BEARER_PROTOCOL ? withoutScheme(token ?? '') : '';
}

/** Newer servers take `Bearer <token>` as well as the bare token. */
function withoutScheme(token: string): string {
  return token.startsWith('Bearer ') ? token.slice('Bearer '.length) : token;
}

const certificates = new WeakMap<Socket, Uint8Array>();

/** Returns, in DER, the certificate whose name `getCommonName` has read. It is still known when the connection has closed. */
export const getCertificate = (socket: Socket | undefined) => socket && certificates.get(socket);

const names = new WeakMap<Socket, string | null>();

/**
 * Returns the common name of the client's verified certificate, `''` if there is none, or `null` if the connection has closed
 * before it was read. Under HTTP/2, `socket` is a stand-in.
 */
export function getCommonName(socket: Socket | undefined): string | null {
  const tls = socket as TLSSocket | undefined;
  if (tls?.authorized !== true) return '';
  if (!names.has(tls)) {
    // Despite its types, Node returns null once the connection is closed, and an empty object without a certificate.
    const certificate = tls.getPeerCertificate();
    if (certificate?.raw) certificates.set(tls, certificate.raw);
    // With several names the last wins, as in Go.
    names.set(tls, certificate && ([certificate.subject?.CN].flat().at(-1) ?? ''));
  }
  return names.get(tls) as string | null;
}
