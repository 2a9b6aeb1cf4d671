/**
 * Lets msw and nock see a call by its service's name. msw 3 and nock 15 mock sockets, where they would see only the
 * address of an instance. While they do, a call therefore goes to a relay on loopback, with its whole URL as the target, as
 * it would to a forward proxy (RFC 9112, 3.2.2). If no mock answers, the relay receives it and makes the real call.
 */
import { AsyncResource } from 'node:async_hooks';
import { createServer, type IncomingMessage } from 'node:http';
import { type AddressInfo, Socket } from 'node:net';
import { type Duplex, pipeline, type Readable } from 'node:stream';
import { copyHeaders, type DispatcherCallOptions } from '@muster/calls';
import { Client, Dispatcher } from '@muster/calls/undici';
import { areSocketsMocked } from '../../process/private-names.ts';
import type { Dispatch, Integration } from '../integration.ts';

/** `headers` is a list of alternating names and values. With status 101, `body` is the upgraded connection. */
type Relayed = {
  readonly status: number;
  readonly statusText: string | undefined;
  readonly headers: readonly string[];
  readonly body: Readable;
};
/** Makes the real call. `signal` aborts when the caller has gone. */
export type Forward = (request: IncomingMessage, path: string, signal: AbortSignal) => Promise<Relayed>;

export const mocks: Integration = {
  wrapDispatch: (next) => (options, handler) =>
    areSocketsMocked() ? dispatchPastMocks(options, handler, next) : next(options, handler),
};

/** msw would report whatever happens in the asynchronous context of a call as a further request of the test. */
const outsideOfCalls = new AsyncResource('MusterRelay');
const ORIGIN = /^https?:\/\/[^/]*/i;
const OF_ONE_CONNECTION = /^(connection|keep-alive|transfer-encoding|upgrade|expect)$/i;

/** Removes the headers that concern only one connection from a list of alternating names and values. */
function keepEndToEnd(headers: readonly string[]): string[] {
  return headers.filter((_, i) => !OF_ONE_CONNECTION.test(headers[i - (i % 2)] as string));
}

/**
 * Returns a socket to a relay of its own, which serves one request. `onConnecting` is called once `connect` has been. If
 * the real call fails, the socket is destroyed with its error.
 */
export function connectToRelay(forward: Forward, onConnecting?: (socket: Socket) => void): Socket {
  // Writes wait for the connection only if the socket is known to be connecting.
  const socket = Object.assign(new Socket(), { connecting: true });
  const gone = new AbortController();
  const relay = (request: IncomingMessage, respond: (real: Relayed) => void) => {
    const path = (request.url as string).replace(ORIGIN, '');
    const accepted = request.socket.once('close', () => gone.abort());
    outsideOfCalls
      .runInAsyncScope(forward, undefined, request, path, gone.signal)
      .then(respond)
      .catch((error) => {
        socket.destroy(error);
        accepted.destroy();
      });
  };
  const server = createServer({ requestTimeout: 0 }, (request, response) =>
    relay(request, ({ status, statusText, headers, body }) => {
      Object.assign(response, { sendDate: false, shouldKeepAlive: false });
      response.writeHead(status, statusText, keepEndToEnd(headers)).flushHeaders();
      pipeline(body, response, () => {});
    }),
  );
  server.on('upgrade', (request, tunnel) =>
    relay(request, (real) => {
      tunnel.write(formatHead(real), 'latin1');
      real.body.on('error', () => tunnel.destroy()).pipe(tunnel);
      tunnel.once('close', () => real.body.destroy());
      if (real.status === 101) tunnel.pipe(real.body as Duplex);
    }),
  );
  server.on('connection', (accepted) => accepted.on('error', () => {}));
  server.maxConnections = 1;
  server.unref().once('error', (error) => {
    onConnecting?.(socket);
    socket.destroy(error);
  });
  server.listen({ port: 0, host: '127.0.0.1', exclusive: true }, () => {
    if (socket.destroyed) return void server.close();
    socket.once('close', () => server.close());
    socket.connect((server.address() as AddressInfo).port, '127.0.0.1');
    onConnecting?.(socket);
  });
  return socket;
}

function formatHead({ status, statusText, headers }: Relayed): string {
  const sent = status === 101 ? headers : keepEndToEnd(headers);
  const lines = sent.map((text, i) => (i % 2 === 0 ? `${text}: ` : `${text}\r\n`));
  return `HTTP/1.1 ${status} ${statusText}\r\n${lines.join('')}\r\n`;
}

/** Offers a request to the mocks, and gives it to `dispatch` if none answers. */
function dispatchPastMocks(
  options: DispatcherCallOptions,
  handler: Dispatcher.DispatchHandler,
  dispatch: Dispatch,
): boolean {
  const { origin, host } = new URL(String(options.origin));
  const client = new Client(origin, {
    connect: (_, done) =>
      connectToRelay(forwardTo(dispatch, options), (socket) => {
        const failed = (error: Error) => done(error, null);
        socket.once('error', failed).once('connect', () => done(null, socket.off('error', failed)));
      }),
  });
  // The list ends with the header for the service, which only the real call needs.
  const headers = [...copyHeaders(options.headers).slice(0, -2), 'host', host];
  client.dispatch({ ...options, path: origin + options.path, headers }, handler);
  client.close(() => {});
  return true;
}

function forwardTo(dispatch: Dispatch, options: DispatcherCallOptions): Forward {
  const real = Object.assign(new Dispatcher(), { dispatch });
  const { origin, method, affinity, idempotent, headersTimeout, bodyTimeout, upgrade } = options;
  return async (request, path, signal) => {
    const headers = keepEndToEnd(request.rawHeaders);
    const kept = {
      origin,
      method,
      affinity,
      idempotent,
      headersTimeout,
      bodyTimeout,
    } as DispatcherCallOptions;
    const common = { ...kept, path, headers, signal, responseHeaders: 'raw' as const };
    if (upgrade) {
      const { headers, socket } = await real.upgrade({ ...common, protocol: String(upgrade) });
      return { status: 101, statusText: 'Switching Protocols', headers: headers as never, body: socket };
    }
    const hasBody = 'transfer-encoding' in request.headers || Number(request.headers['content-length']) > 0;
    const { statusCode, statusText, ...rest } = await real.request({
      ...common,
      body: hasBody ? request : null,
    });
    return { status: statusCode, statusText, headers: rest.headers as never, body: rest.body };
  };
}
