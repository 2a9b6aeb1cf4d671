/**
 * Sends those requests of a proxy over HTTP/1.1 that undici cannot pass on as they are. It sends no trailers, no `Expect` and no
 * `OPTIONS *`, and it holds a request's head until the body begins. All requests on a dedicated connection go this way too.
 */
import http, { type ClientRequest, type IncomingMessage } from 'node:http';
import https from 'node:https';
import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '@muster/services';
import { type Dispatcher, errors } from '../undici/dispatchers.ts';
import { createGuard, RequestController } from './handler.ts';
import { pairHeaders, readHeader, toBuffers } from './headers.ts';

/**
 * An idle connection is closed after this time, unless the instance has announced a timeout in `Keep-Alive`. A request fails if the
 * server closes the connection just then. gunicorn closes it unannounced after 2 s, uvicorn after 5 s, and few servers before 1 s.
 */
export const INSTANCE_IDLE_MS = 750;
/** Chromium accepts this much. Node's default of 16 KiB is too little for the cookies of some logins. */
export const RESPONSE_HEAD_BYTES_MAX = 256 * 1024;
/** Node sends a request with one of these methods without a header that frames a body, unless it is given one. */
const USUALLY_WITHOUT_BODY = /^(?:GET|HEAD|DELETE|OPTIONS|TRACE)$/;
/** There is an agent for `http:`, and one for `https:`. */
const agents: Record<string, http.Agent> = {};

/** What a request needs of a `DedicatedConnection`. */
type OwnAgent = { getAgent(protocol: string): http.Agent; follow(request: ClientRequest): void };

export type ProxiedRequestOptions = Dispatcher.DispatchOptions & {
  /** A proxy sets this: `grpc` always uses HTTP/2, and `tcp` only connects, and reports that as an upgrade. */
  readonly scheme?: 'grpc' | 'tcp' | undefined;
  /** A proxy sets this for gRPC, by `performance.now()`. The time since then is deducted from `grpc-timeout`. */
  readonly arrivedAtMs?: number | undefined;
  /** A proxy sets this for a streamed body. It is called at the body's end, and returns alternating names and values. */
  readonly getTrailers?: (() => readonly string[]) | undefined;
  /** A proxy sets this to have a request of HTTP/2 sent as it is, and to get the response's headers as text. */
  readonly isRelayed?: boolean | undefined;
  /** A proxy sets this if it only writes the response's body to a stream of HTTP/2. It then borrows each chunk, as a listener of a stream may. */
  readonly borrowsData?: boolean | undefined;
  /** A proxy sets this for a request of HTTP/1.1 that must not use the shared connections. */
  readonly dedicated?: OwnAgent | undefined;
};

/** Whether a request must go through `dispatchWithNode`. Only the options of a proxy have the key `getTrailers`. */
export const needsNode = (options: ProxiedRequestOptions): boolean =>
  options.dedicated !== undefined ||
  options.getTrailers !== undefined ||
  (options.path === '*' && 'getTrailers' in options);

/**
 * The request's headers must be a list of alternating names and values, and its body an iterable. The handler gets every failure.
 * `tls` has options of `tls.connect`.
 */
export function dispatchWithNode(
  options: ProxiedRequestOptions,
  handler: Dispatcher.DispatchHandler,
  tls?: object,
): void {
  const { body, getTrailers, dedicated } = options;
  let request: ClientRequest | undefined;
  let source: Readable | undefined;
  let response: IncomingMessage | undefined;
  let isOver = false;
  const end = (error?: Error) => {
    if (isOver) return;
    isOver = true;
    if (error || !request?.writableFinished) request?.destroy();
    source?.destroy();
    if (error) controller.reportError(error);
  };
  const guard = createGuard(() => isOver, end);
  const abort = (reason?: Error) => end(reason ?? new errors.RequestAbortedError());
  const controller = new RequestController(handler, abort, () => response?.resume());

  const upload = (to: ClientRequest) => {
    controller.reportStart();
    dedicated?.follow(to);
    if (isOver) return;
    to.write('');
    source = Readable.from((body ?? []) as never, { objectMode: false }).on('error', end);
    const addTrailers = () => to.addTrailers(pairHeaders(getTrailers?.() ?? []));
    source.on('end', guard(addTrailers)).pipe(to);
  };

  const inform = ({ statusCode, rawHeaders, statusMessage }: http.InformationEvent) =>
    controller.reportHead(statusCode, toBuffers(rawHeaders), statusMessage);
  const download = (incoming: IncomingMessage) => {
    response = incoming.on('error', end);
    const { statusCode = 0, statusMessage, rawHeaders } = incoming;
    controller.reportHead(statusCode, toBuffers(rawHeaders), statusMessage);
    const passOn = (chunk: Buffer) => {
      controller.reportData(chunk);
      if (controller.paused) incoming.pause();
    };
    const complete = () => {
      controller.reportEnd(toBuffers(incoming.rawTrailers));
      end();
    };
    incoming.on('data', guard(passOn)).on('end', guard(complete));
  };

  const upgrade = ({ rawHeaders }: IncomingMessage, socket: Socket, unread: Buffer) => {
    if (!options.upgrade) return end(new errors.SocketError('bad upgrade'));

    socket.unshift(unread);
    controller.reportUpgrade(toBuffers(rawHeaders), socket);
    isOver = true;
  };

  const open = guard(() => {
    request = openRequest(options, tls, guard(upload), end).on('response', guard(download));
  });
  open();
  request?.on('information', guard(inform)).on('upgrade', guard(upgrade));
}

/** Begins a request. Nothing is sent before `onConnect` is called. */
function openRequest(
  { origin, method, path, body, headers: given, upgrade, dedicated }: ProxiedRequestOptions,
  tls: object | undefined,
  onConnect: (request: ClientRequest) => void,
  onError: (error: Error) => void,
): ClientRequest {
  const url = new URL(origin as string);
  const isSecure = url.protocol === 'https:';
  const headers = completeHeaders(given as string[], url.host, method, Boolean(body));
  if (upgrade) headers.push('connection', 'upgrade', 'upgrade', String(upgrade));

  const client = isSecure ? https : http;
  agents[url.protocol] ??= new client.Agent({ keepAlive: true, timeout: INSTANCE_IDLE_MS });
  const agent = dedicated?.getAgent(url.protocol) ?? agents[url.protocol];
  const limits = { timeout: INSTANCE_CONNECT_TIMEOUT_MS, maxHeaderSize: RESPONSE_HEAD_BYTES_MAX };
  // Node does not look for `Host` in a list of headers, so it expects the name of the URL in the certificate.
  const request = client.request(url, { ...tls, ...limits, method, path, headers, agent });
  request.maxHeadersCount = 0;

  request.on('socket', (socket) => {
    const begin = () => onConnect(request.setTimeout(0));
    // `reusedSocket` would be false for a request that has waited for the socket.
    if (socket.bytesRead > 0) return begin();
    // Node writes a head without a body in the socket's default encoding.
    socket.setDefaultEncoding('latin1').once(isSecure ? 'secureConnect' : 'connect', begin);
    // A server may respond and close during the upload. A failed write would destroy the socket before that response is read.
    const { _write, _writev } = socket;
    socket._write = (chunk, coding, done) => _write.call(socket, chunk, coding, (error) => error || done());
    socket._writev = (chunks, done) => _writev?.call(socket, chunks, (error) => error || done());
  });
  request.on('timeout', () => onError(new errors.ConnectTimeoutError()));
  // `Connections.learnFrom` recognises a server of HTTP/2 by the bytes in undici's kind of error.
  return request.on('error', (error: Error & { rawPacket?: Buffer }) =>
    onError(
      error.rawPacket ? Object.assign(error, { name: 'HTTPParserError', data: error.rawPacket }) : error,
    ),
  );
}

/** Adds `Host` if it is missing, and puts the header that frames the body last. */
function completeHeaders(
  fields: readonly string[],
  host: string,
  method: string,
  hasBody: boolean,
): string[] {
  const headers = pairHeaders(fields).flatMap((field) => (/^content-length$/i.test(field[0]) ? [] : field));
  if (!readHeader(fields, 'host')) headers.unshift('host', host);
  if (!hasBody && USUALLY_WITHOUT_BODY.test(method)) return headers;

  // Only a chunked body can have trailers. Node would re-encode a `Content-Disposition` that follows the length.
  const length =
    readHeader(fields, 'trailer') === undefined && (hasBody ? readHeader(fields, 'content-length') : '0');
  headers.push(...(length ? ['content-length', length] : ['transfer-encoding', 'chunked']));
  return headers;
}
