/**
 * Probes a server's health over HTTP, TCP or gRPC. Each probe opens a connection of its own, ends it within the timeout,
 * and never rejects.
 */
import { once, setMaxListeners } from 'node:events';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import { connect, isIP, type LookupFunction, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import { orElse, readAtMost, withBrackets, withoutBrackets } from '@muster/base';
import { type ClientConnection, connectHttp2, encodeHeaders, Http2Code } from '@muster/http2';

export type ProbeTarget = {
  /** A name or an IP address, without brackets. */
  readonly host: string;
  readonly port: number;
  /** The time for the whole probe, including the name's lookup. */
  readonly timeoutMs: number;
  /** Without this, the HTTP and gRPC probes use cleartext. */
  readonly tls?: ConnectionOptions | undefined;
  /** Resolves `host` in place of `dns.lookup`. */
  readonly lookup?: LookupFunction;
  /** Ends the probe before its timeout. */
  readonly signal?: AbortSignal;
  /** Further headers of the request. `Host` also names the server for TLS. */
  readonly headers?: Readonly<Record<string, string>>;
};

export type HealthVerdict = {
  readonly health: 'passing' | 'warning' | 'critical';
  /** What was asked and what came of it, such as `GET /healthz at 10.0.0.7:8080: status 503`. */
  readonly reason: string;
  /** The HTTP probe was answered in HTTP/2. Passing this to the next probe spares the server a request in HTTP/1.1. */
  readonly isHttp2?: boolean;
  /** A probe for any answer has got a status from 500 up, or its equivalent in gRPC. */
  readonly isServerError?: boolean;
};

/** A `HealthCheckResponse` takes 7 bytes. The rest leaves room for fields of later versions. */
const GRPC_RESPONSE_BYTES_MAX = 4096;
/** A reason quotes at most this many characters of an error, which may come from the server. */
const QUOTE_MAX = 200;
/** A gRPC message follows a flag for compression and its length in four bytes. */
const GRPC_PREFIX_BYTES = 5;
/** The values of `HealthCheckResponse.ServingStatus`, by number. */
const SERVING_STATUSES = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'];
const GRPC_FAILURES: Readonly<Record<string, string>> = {
  5: 'the health service does not know this service (NOT_FOUND)',
  12: 'the server lacks the service grpc.health.v1.Health (UNIMPLEMENTED)',
  16: 'the server wants credentials (UNAUTHENTICATED)',
};
const GRPC_CHECK = {
  ':method': 'POST',
  ':path': '/grpc.health.v1.Health/Check',
  'content-type': 'application/grpc',
  te: 'trailers',
};
const GRPC_UNAVAILABLE = '14';
/** A server that speaks only HTTP/2 answers HTTP/1.1 with a frame, hangs up, or refuses it in the TLS handshake. */
const NOT_HTTP1 = /^HPE_|^ECONNRESET$|^EPIPE$|no.application.protocol/i;
/** The statuses of gRPC that stand for HTTP's 500. */
const GRPC_SERVER_ERRORS: Readonly<Record<string, string>> = {
  2: 'UNKNOWN',
  13: 'INTERNAL',
  15: 'DATA_LOSS',
};
const REDIRECT_STATUSES = [301, 302, 303, 307, 308];
const REDIRECTS_MAX = 10;
const PORT = /:\d+$/;
const NO_ALPN_MATCH = /NO_APPLICATION_PROTOCOL$/;

/** The verdict is `passing` if the port accepts a connection. Nothing is sent. */
export function probeTcp(target: ProbeTarget): Promise<HealthVerdict> {
  return probe('TCP', target, async (signal) => {
    const socket = connect({ host: target.host, port: target.port, lookup: target.lookup });
    signal.addEventListener('abort', () => hangUp(socket, target.timeoutMs));
    await once(socket, 'connect');
    return { health: 'passing', reason: 'connected' };
  });
}

/** Closes a probe's connection in order, within `timeoutMs`. Destroying it would reset a server that sends a greeting. */
export function hangUp(socket: Socket, timeoutMs: number): void {
  if (socket.connecting || socket.destroyed) return void socket.destroy();
  const timer = setTimeout(() => socket.destroy(), timeoutMs).unref();
  socket.on('error', () => {}).on('close', () => clearTimeout(timer));
  socket.unref().resume().end();
}

/**
 * Requests `path` in HTTP/1.1, or in HTTP/2 if the server does not speak that or `isHttp2` is set. A status from 200 to 299
 * is `passing`, 429 is `warning`, and anything else is `critical`. It follows redirects that stay on the target, and reads no body.
 */
export function probeHttp(target: ProbeTarget, path: string, isHttp2 = false): Promise<HealthVerdict> {
  return probe(`GET ${path}`, target, async (signal) => {
    const { status, redirects, isAway, ...head } = await followRedirects(target, path, isHttp2, signal);
    head.body.resume();

    const health = status >= 200 && status < 300 ? 'passing' : status === 429 ? 'warning' : 'critical';
    // A location may repeat a secret, so the reason does not quote it.
    const after = redirects > 0 ? ` after ${redirects} redirect${redirects > 1 ? 's' : ''}` : '';
    const away = isAway ? ', to another scheme, host or port' : '';
    return { health, reason: `status ${status}${after}${away}`, ...(head.isHttp2 && { isHttp2: true }) };
  });
}

type Page = {
  readonly status: number;
  /** The path that has answered, after any redirects. */
  readonly path: string;
  readonly text: string;
};

/** Reads a page, and follows redirects as `probeHttp` does. Resolves with `undefined` if it is too long or too late, or no answer comes. */
export async function fetchPage(
  target: ProbeTarget,
  path: string,
  isHttp2: boolean,
  bytesMax: number,
): Promise<Page | undefined> {
  let page: Page | undefined;
  await probe(`GET ${path}`, target, async (signal) => {
    const { status, at, body } = await followRedirects(target, path, isHttp2, signal);
    page = { status, path: at, text: new TextDecoder().decode(await readAtMost(body, bytesMax)) };
    return { health: 'passing', reason: `status ${status}` };
  });
  return page;
}

/** Resolves with the last response, whose body the caller may read. `isAway` says that it redirects to another server. */
async function followRedirects(
  target: ProbeTarget,
  path: string,
  isHttp2: boolean,
  signal: AbortSignal,
): Promise<Head & { readonly at: string; readonly redirects: number; readonly isAway: boolean }> {
  let at = path;
  for (let redirects = 0; ; redirects++) {
    const head = await requestHead(target, at, isHttp2, signal);
    const { status, location } = head;
    const isRedirect = REDIRECT_STATUSES.includes(status) && location !== undefined;
    const next = isRedirect ? resolveRedirect(target, at, location) : undefined;
    if (next === undefined || redirects === REDIRECTS_MAX)
      return { ...head, at, redirects, isAway: isRedirect && next === undefined };

    head.body.resume();
    isHttp2 = head.isHttp2;
    at = next;
  }
}

/** Returns the path of a location on the target. A server names itself by its address or the request's `Host`. */
function resolveRedirect(target: ProbeTarget, from: string, location: string): string | undefined {
  const scheme = target.tls ? 'https' : 'http';
  const authority = formatAuthority(target);
  const { host = authority } = lowercaseHeaders(target);
  const own = [host, `${host.replace(PORT, '')}:${target.port}`, authority];
  const url = orElse(() => new URL(location, `${scheme}://${host}${from}`), undefined);
  if (!url) return undefined;
  const { origin, pathname, search } = url;
  return own.some((ownHost) => new URL(`${scheme}://${ownHost}`).origin === origin)
    ? pathname + search
    : undefined;
}

/**
 * Calls `grpc.health.v1.Health/Check` (https://grpc.io/docs/guides/health-checking/). Only `SERVING` is `passing`.
 * The empty `service` stands for the whole server.
 */
export function probeGrpc(target: ProbeTarget, service = ''): Promise<HealthVerdict> {
  return probe(`gRPC health check${service && ` of ${service}`}`, target, async (signal) => {
    const { headers, stream, trailers } = await requestHttp2(
      target,
      GRPC_CHECK,
      checkRequest(service),
      signal,
    );
    if (!headers['content-type']?.startsWith('application/grpc') && !headers['grpc-status'])
      throw new Error(`the answer is not gRPC, but HTTP with status ${headers[':status']}`);
    const body = Buffer.from(await readAtMost(stream, GRPC_RESPONSE_BYTES_MAX));
    // A call that fails at once has its status in the headers.
    const { 'grpc-status': code, 'grpc-message': message = '' } = { ...headers, ...trailers };
    if (code === undefined) throw new Error('the answer ended without a gRPC status');
    if (code !== '0') throw new Error(GRPC_FAILURES[String(code)] ?? `gRPC status ${code} ${message}`);
    const status = decodeServingStatus(body);
    const reason = SERVING_STATUSES[status] ?? `serving status ${status}`;
    return { health: reason === 'SERVING' ? 'passing' : 'critical', reason };
  });
}

/**
 * Finds out whether a server has loaded its application, without knowing anything of that application. The verdict is `passing` for
 * any status but 503, and for a TLS server that asks for a client's certificate. It follows no redirect.
 */
export function probeHttpAnswer(target: ProbeTarget, path: string, isHttp2 = false): Promise<HealthVerdict> {
  return probe(`GET ${path}`, target, async (signal) => {
    try {
      const { status, body } = await requestHead(target, path, isHttp2, signal);
      body.resume();
      return {
        health: status === 503 ? 'critical' : 'passing',
        reason: `status ${status}`,
        ...(status >= 500 && { isServerError: true }),
      };
    } catch (error) {
      return acceptTlsAlert(error);
    }
  });
}

/** Does the same for gRPC. Only `UNAVAILABLE` and `NOT_SERVING` count as 503, so a server needs no health service. */
export function probeGrpcAnswer(target: ProbeTarget): Promise<HealthVerdict> {
  return probe('gRPC health check', target, async (signal) => {
    try {
      const { headers, stream, trailers } = await requestHttp2(target, GRPC_CHECK, checkRequest(''), signal);
      const body = await readAtMost(stream, GRPC_RESPONSE_BYTES_MAX).catch(() => new Uint8Array());
      const { 'grpc-status': code, ':status': status } = { ...headers, ...trailers };
      if (code === GRPC_UNAVAILABLE || Number(status) === 503)
        return { health: 'critical', reason: 'UNAVAILABLE', isServerError: true };

      const error = Number(status) >= 500 ? `status ${status}` : GRPC_SERVER_ERRORS[String(code)];
      if (error) return { health: 'passing', reason: error, isServerError: true };

      const reason = orElse(() => SERVING_STATUSES[decodeServingStatus(Buffer.from(body))], undefined);
      return {
        health: reason === 'NOT_SERVING' ? 'critical' : 'passing',
        reason: reason ?? 'it has answered',
      };
    } catch (error) {
      return acceptTlsAlert(error);
    }
  });
}

/** An alert is all the answer that a server gives to a client that it does not admit. Any other error is thrown again. */
function acceptTlsAlert(error: unknown): HealthVerdict {
  const reason = describeError(error);
  if (!/\balert\b/.test(reason)) throw error;
  return { health: 'passing', reason };
}

/** Runs `ask` under the timeout. Its signal fires in any case, and closes what it has opened. */
async function probe(
  what: string,
  target: ProbeTarget,
  ask: (signal: AbortSignal) => Promise<HealthVerdict>,
): Promise<HealthVerdict> {
  const ended = new AbortController();
  // Each request of a chain of redirects listens.
  setMaxListeners(0, ended.signal);
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    target.signal?.addEventListener('abort', () => reject(new Error('cancelled')), { signal: ended.signal });
    timer = setTimeout(() => reject(new Error(`no answer within ${target.timeoutMs} ms`)), target.timeoutMs);
  });
  const verdict = await Promise.race([ask(ended.signal), late]).catch(
    (error): HealthVerdict => ({ health: 'critical', reason: describeError(error) }),
  );
  clearTimeout(timer);
  ended.abort();
  return { ...verdict, reason: `${what} at ${formatAuthority(target)}: ${verdict.reason}` };
}

const formatAuthority = ({ host, port }: ProbeTarget) => `${withBrackets(host)}:${port}`;

function describeError(error: unknown): string {
  const { code, message, errors, cause, reason } = error as Record<string, unknown>;
  // A name with several addresses has an error for each, and a stream's error wraps that of its connection.
  const inner = Array.isArray(errors) ? errors[0] : cause;
  if (inner) return describeError(inner);
  if (code === 'ECONNREFUSED') return 'nothing listens there (ECONNREFUSED)';
  if (NO_ALPN_MATCH.test(String(code))) return `the server does not speak this version of HTTP (${code})`;
  // OpenSSL's `reason` is its message without the source location.
  const text = String(reason ?? message)
    .replace(/\p{Cc}+/gu, ' ')
    .slice(0, QUOTE_MAX)
    .trim();
  return typeof code === 'string' && !text.includes(code) ? `${text} (${code})` : text;
}

/** The later of two names that differ only in case wins. */
function lowercaseHeaders({ headers = {} }: ProbeTarget): Record<string, string> {
  return Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]));
}

type Head = {
  readonly status: number;
  readonly location: string | undefined;
  readonly isHttp2: boolean;
  readonly body: Readable;
};

async function requestHead(
  target: ProbeTarget,
  path: string,
  isHttp2: boolean,
  signal: AbortSignal,
): Promise<Head> {
  const overHttp2 = async () => {
    const { headers, stream } = await requestHttp2(target, { ':path': path }, undefined, signal);
    return { status: Number(headers[':status']), location: headers.location, isHttp2: true, body: stream };
  };
  if (isHttp2) return overHttp2();
  try {
    const body = await requestHttp1(target, path, signal);
    return { status: body.statusCode ?? 500, location: body.headers.location, isHttp2, body };
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    if (!NOT_HTTP1.test(code) && !NOT_HTTP1.test(message)) throw error;
    return overHttp2().catch((second) => {
      throw new Error(`${describeError(error)}; in HTTP/2: ${describeError(second)}`);
    });
  }
}

/** Node takes the server's name for TLS from `Host`. */
function requestHttp1(target: ProbeTarget, path: string, signal: AbortSignal): Promise<IncomingMessage> {
  signal.throwIfAborted();
  const { host, port, tls, lookup } = target;
  // Without ALPN, Node's server for HTTP/2 would answer 403 in HTTP/1.0.
  const secure = tls && { ...tls, ALPNProtocols: ['http/1.1'] };
  const headers = lowercaseHeaders(target);
  const options = { ...secure, host, port, path, headers, lookup, signal, agent: false };
  return new Promise((resolve, reject) => {
    (tls ? https : http).get(options, resolve).on('error', reject);
  });
}

type Http2Headers = Record<string, string | undefined>;

type Http2Response = {
  /** These include `:status`. */
  readonly headers: Http2Headers;
  /** The body. It also ends if the response is cut short, but then without trailers. */
  readonly stream: Readable;
  /** This is filled in when the stream ends. */
  readonly trailers: Http2Headers;
};

/** Resolves when the response's headers have arrived. */
async function requestHttp2(
  target: ProbeTarget,
  request: Readonly<Record<string, string>>,
  body: Buffer | undefined,
  signal: AbortSignal,
): Promise<Http2Response> {
  const { ':method': method = 'GET', ':path': path = '/', ...own } = request;
  const { host, ...given } = lowercaseHeaders(target);
  const scheme = target.tls ? 'https' : 'http';
  const fields = encodeHeaders(
    [':method', method, ':scheme', scheme, ':authority', host || formatAuthority(target), ':path', path],
    Object.entries({ ...given, ...own }).flat(),
  );

  const name = host && withoutBrackets(host.replace(PORT, ''));
  const tls = target.tls && name && !isIP(name) ? { ...target.tls, servername: name } : target.tls;
  signal.throwIfAborted();
  // The probe's own timeout comes first.
  const connection = connectHttp2({ ...target, tls }, 2 * target.timeoutMs);
  signal.addEventListener('abort', () => {
    if (connection.hasRoom) connection.abort(Http2Code.NO_ERROR, '');
    else connection.destroy();
  });

  return new Promise((resolve, reject) => {
    const fail = () => reject(explainHangUp(connection));
    connection.once('close', fail);
    connection.once('ready', () => exchange(connection, fields, body, resolve, fail));
  });
}

function exchange(
  connection: ClientConnection,
  fields: Buffer,
  body: Buffer | undefined,
  onResponse: (response: Http2Response) => void,
  onClose: () => void,
): void {
  const chunks: Readable = new Readable({ read: () => stream.resume() });
  const trailers: Http2Headers = {};
  const stream = connection.request(
    { fields, hasBody: true, isHead: false },
    {
      onHead(status, list) {
        const headers = groupByName([':status', String(status), ...list]);
        if (status >= 200) onResponse({ headers, stream: chunks, trailers });
      },
      onData(chunk) {
        if (!chunks.push(chunk)) stream.pause();
      },
      onTrailers: (list) => Object.assign(trailers, groupByName(list)),
      onEnd() {},
      onDrain() {},
      onClose() {
        chunks.push(null);
        onClose();
      },
    },
  );
  if (body) stream.write(body);
  stream.end();
}

function groupByName(list: readonly string[]): Http2Headers {
  const headers: Http2Headers = Object.create(null);
  for (let i = 0; i < list.length; i += 2) headers[list[i] as string] = list[i + 1];
  return headers;
}

function explainHangUp({ violation, socketError }: ClientConnection): Error {
  if (violation) return new Error(`the server does not speak HTTP/2 (${violation})`);
  return socketError ?? new Error('the server hung up without an answer');
}

/** Encodes `HealthCheckRequest { string service = 1; }` as a gRPC message. */
function checkRequest(service: string): Buffer {
  const name = Buffer.from(service);
  const head = [0x0a];
  let rest = name.length;
  for (; rest >= 0x80; rest >>>= 7) head.push((rest & 0x7f) | 0x80);
  const message = Buffer.concat([Buffer.alloc(GRPC_PREFIX_BYTES), Buffer.from([...head, rest]), name]);
  message.writeUInt32BE(message.length - GRPC_PREFIX_BYTES, 1);
  return message;
}

/** Decodes `HealthCheckResponse { ServingStatus status = 1; }`, and skips fields that it does not know. */
function decodeServingStatus(body: Buffer): number {
  const malformed = () => new Error('the answer is not a HealthCheckResponse');
  let at = GRPC_PREFIX_BYTES;
  if (body.length < at || body[0] !== 0 || body.readUInt32BE(1) !== body.length - at) throw malformed();
  const varint = () => {
    for (let value = 0, scale = 1; at < body.length && scale < 2 ** 70; scale *= 0x80) {
      const byte = body[at++] as number;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw malformed();
  };
  let status = 0;
  while (at < body.length) {
    const tag = varint();
    const wireType = tag % 8;
    if (wireType === 1 || wireType === 5) at += wireType === 1 ? 8 : 4;
    else if (wireType === 0 || wireType === 2) {
      const value = varint();
      if (wireType === 2) at += value;
      else if (tag === 0x08) status = value;
    } else throw malformed();
  }
  if (at > body.length) throw malformed();
  return status;
}
