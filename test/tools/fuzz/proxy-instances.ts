/** The instances behind the fuzzed proxy. A request's path is `/TOKEN/FAULT/SIZE`, and each response repeats that token. */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { constants, createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';

/** A token says everything twice, so that no mutation turns it into another. Its first eight digits name the connection. */
export const TOKEN = /T([\da-f]{10})-\1E/g;
export const formatToken = (connection: string, index: number): string =>
  `T${connection}${10 + index}-${connection}${10 + index}E`;

export const fillBody = (token: string, size: number): string =>
  token.repeat(size / token.length + 1).slice(0, size);

type Order = { readonly token: string; readonly fault: string; readonly body: string };

function parseOrder(path = ''): Order {
  const [, token = 'none', fault = '', size = '0'] = /^\/([\w-]+)\/([\w-]+)\/(\d{1,6})$/.exec(path) ?? [];
  return { token, fault, body: fillBody(token, Number(size)) };
}

const formatHead = (status: number, token: string, framing: string) =>
  `HTTP/1.1 ${status} Fine\r\nx-token: ${token}\r\n${framing}\r\n\r\n`;
const formatWhole = ({ token, body }: Order, status = 200) =>
  formatHead(status, token, `content-length: ${body.length}`) + body;

/**
 * Surplus bytes leave in one small write with the response. If they came after the next request, no client of HTTP/1.1 could
 * tell them from the response to that.
 */
export const SURPLUS_FAULTS = ['short-length', 'second-response', 'noise', 'body-on-204', 'body-on-304'];
/** No response with one of these may reach the client as if it were whole. */
export const CUTTING_FAULTS = ['long-length', 'cut-chunks', 'reset', 'no-response'];

/** Each also sends its body in response to a HEAD. */
const HTTP1_FAULTS: Readonly<Record<string, (socket: Socket, order: Order) => void>> = {
  none: (socket, order) => socket.write(formatWhole(order)),
  'short-length': (socket, order) => socket.write(formatWhole(order) + order.token),
  'second-response': (socket, order) => socket.write(formatWhole(order).repeat(2)),
  noise: (socket, order) => socket.write(`${formatWhole(order)}\r\nHTTP/1.1 200`),
  'body-on-204': (socket, order) => socket.write(formatWhole(order, 204)),
  'body-on-304': (socket, order) => socket.write(formatWhole(order, 304)),
  'long-length': (socket, { token, body }) =>
    socket.end(formatHead(200, token, `content-length: ${body.length + 9}`) + body),
  'cut-chunks': (socket, { token, body }) =>
    socket.end(`${formatHead(200, token, 'transfer-encoding: chunked')}fffff\r\n${body}`),
  reset: (socket, order) => socket.write(formatWhole(order).slice(0, -1), () => socket.resetAndDestroy()),
  'no-response': (socket) => socket.end(),
  'until-close': (socket, { token, body }) => socket.end(formatHead(200, token, 'connection: close') + body),
  'silent-close': (socket, order) => socket.end(formatWhole(order)),
  hints: (socket, order) =>
    socket.write(`HTTP/1.1 103 Early Hints\r\nlink: </a>\r\n\r\n${formatWhole(order)}`),
  'repeated-header': (socket, order) =>
    socket.write(formatWhole(order).replace('\r\n', '\r\netag: 1\r\netag: 2\r\ngrpc-status: 0\r\n')),
};

const HTTP2_FAULTS: Readonly<Record<string, (stream: ServerHttp2Stream, body: string) => void>> = {
  none: (stream, body) => stream.end(body),
  reset: (stream, body) => stream.write(body, () => stream.destroy(new Error('reset'))),
  'no-response': (stream) => stream.session?.destroy(new Error('reset'), constants.NGHTTP2_INTERNAL_ERROR),
  goaway: (stream, body) => stream.end(body).session?.close(),
};

/** The faults that each service knows. */
export const SERVICES = {
  sound: ['none', 'chunked', 'early', 'late'],
  faulty: Object.keys(HTTP1_FAULTS),
  http2: [...Object.keys(HTTP2_FAULTS), 'none', 'none', 'none', 'none', 'refused'],
} as const;

/** Reads a request's body, and reports the tokens of other connections in the body or in its trailers. */
function readBody(
  source: NodeJS.ReadableStream,
  token: string,
  report: (text: string) => void,
  done: () => void,
) {
  let text = '';
  source.setEncoding('latin1').on('data', (part) => (text += part));
  source.on('error', () => {});
  source.on('end', () => {
    const [own, ...others] = `${token} ${text} ${(source as IncomingMessage).rawTrailers}`.match(TOKEN) ?? [];
    const foreign = others.find((other) => other.slice(0, 9) !== own?.slice(0, 9));
    if (foreign) report(`the body of the request ${token} has ${foreign}`);
    done();
  });
}

export function createInstances(report: (text: string) => void) {
  const serveSoundly = (request: IncomingMessage, response: ServerResponse) => {
    const { token, fault, body } = parseOrder(request.url);
    const respond = () => {
      response.setHeader('x-token', token);
      if (fault === 'chunked') response.flushHeaders();
      response.end(body);
    };
    if (fault === 'early') respond();
    else readBody(request, token, report, fault === 'late' ? () => void setTimeout(respond, 5) : respond);
  };
  const serveFaultily = (request: IncomingMessage) => {
    const order = parseOrder(request.url);
    const { socket } = request;
    readBody(request, order.token, report, () =>
      (HTTP1_FAULTS[order.fault] ?? (() => socket.end()))(socket, order),
    );
  };
  const http2 = createHttp2Server().on('stream', (stream: ServerHttp2Stream, headers) => {
    const { token, fault, body } = parseOrder(headers[':path']);
    readBody(stream, token, report, () => {
      if (stream.closed || stream.destroyed) return;
      if (fault === 'refused') return stream.close(constants.NGHTTP2_REFUSED_STREAM);
      stream.respond({ 'x-token': token });
      if (!stream.writableEnded) (HTTP2_FAULTS[fault] ?? (() => stream.end()))(stream, body);
    });
  });
  const options = { keepAliveTimeout: 0 };
  return { sound: createServer(options, serveSoundly), faulty: createServer(options, serveFaultily), http2 };
}
