/** Sends a request with trailers over HTTP/1.1. undici cannot send trailers, so such a request gets a connection of `node:http`. */
import { type ClientRequest, type IncomingMessage, request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { Readable } from 'node:stream';
import { type Dispatcher, errors } from 'undici/index.js';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '../source/probe.ts';
import type { LegacyHandler } from './forwarding-handler.ts';
import { pairHeaders, readHeader, toBuffers } from './headers.ts';

export type TrailerOptions = Dispatcher.DispatchOptions & {
  /** A proxy sets this for a streamed body. It is called at the body's end, and returns alternating names and values. */
  readonly getTrailers?: (() => readonly string[]) | undefined;
};

/**
 * The request's headers must be a list of alternating names and values, and its body an iterable. The handler must be of undici's
 * older kind, and gets every failure. `tls` has options of `tls.connect`.
 */
export function dispatchWithTrailers(
  options: TrailerOptions,
  given: Dispatcher.DispatchHandler,
  tls?: object,
): void {
  const { body, getTrailers } = options;
  const handler = given as LegacyHandler;
  let request: ClientRequest | undefined;
  let source: Readable | undefined;
  let isOver = false;
  const end = (error?: Error) => {
    if (isOver) return;
    isOver = true;
    request?.destroy();
    source?.destroy();
    if (error) handler.onError(error);
  };
  /** An error that the handler throws fails the request, as in undici. */
  const guard =
    <T extends unknown[]>(run: (...values: T) => void) =>
    (...values: T) => {
      try {
        if (!isOver) run(...values);
      } catch (error) {
        end(error as Error);
      }
    };
  const upload = (to: ClientRequest) => {
    handler.onConnect((reason) => end(reason ?? new errors.RequestAbortedError()));
    if (isOver) return;
    source = Readable.from(body as never, { objectMode: false }).on('error', end);
    source
      .on(
        'end',
        guard(() => to.addTrailers(pairHeaders(getTrailers?.() ?? []))),
      )
      .pipe(to);
  };
  const download = (response: IncomingMessage) => {
    const { statusCode = 0, statusMessage = '', rawHeaders } = response.on('error', end);
    handler.onHeaders(statusCode, toBuffers(rawHeaders), () => response.resume(), statusMessage);
    response.on(
      'data',
      guard((chunk) => handler.onData(chunk) || response.pause()),
    );
    response.on(
      'end',
      guard(() => {
        handler.onComplete(toBuffers(response.rawTrailers) as never);
        end();
      }),
    );
  };
  guard(() => (request = openRequest(options, tls, guard(upload), end).on('response', guard(download))))();
}

/** Begins a chunked request on a new connection. Nothing is sent before `onConnect` writes to the request. */
function openRequest(
  { origin, method, path, headers: given }: TrailerOptions,
  tls: object | undefined,
  onConnect: (request: ClientRequest) => void,
  onError: (error: Error) => void,
): ClientRequest {
  const [url, fields] = [new URL(origin as string), given as string[]];
  const isSecure = url.protocol === 'https:';
  const headers = pairHeaders(fields).flatMap((field) => (/^content-length$/i.test(field[0]) ? [] : field));
  if (!readHeader(fields, 'host')) headers.unshift('host', url.host);
  headers.push('transfer-encoding', 'chunked');
  const options = { ...tls, method, path, headers, timeout: INSTANCE_CONNECT_TIMEOUT_MS, agent: false };
  const request = (isSecure ? requestHttps : requestHttp)(url, options);
  request.on('socket', (socket) =>
    socket.once(isSecure ? 'secureConnect' : 'connect', () => onConnect(request.setTimeout(0))),
  );
  request.on('timeout', () => onError(new errors.ConnectTimeoutError()));
  // `Connections.learnFrom` recognises a server of HTTP/2 by the bytes in undici's kind of error.
  return request.on('error', (error: Error & { rawPacket?: Buffer }) =>
    onError(
      error.rawPacket ? Object.assign(error, { name: 'HTTPParserError', data: error.rawPacket }) : error,
    ),
  );
}
