import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import {
  type Http2Server,
  Http2ServerRequest,
  Http2ServerResponse,
  type ServerHttp2Stream,
} from 'node:http2';
import type { ByteBudget } from '@muster/base';
import { chargeRequest, refuseLargeTrailers } from './stream-memory.ts';

/** HTTP/2 forbids these connection-specific headers (RFC 9113, section 8.2.2). */
const CONNECTION_HEADERS = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);

type HeaderList = OutgoingHttpHeaders | readonly (string | string[])[];

/** Silently drops what HTTP/2 does not support. Node would print a warning. */
class Response extends Http2ServerResponse {
  override setHeader(name: string, value: number | string | readonly string[]): void {
    if (!CONNECTION_HEADERS.has(name.toLowerCase())) super.setHeader(name, value);
  }

  /** Accepts HTTP/1.1's arguments: a reason phrase, which is dropped, and headers as an object or a flat list. */
  override writeHead(status: number, ...rest: readonly (HeaderList | string | undefined)[]): this {
    const headers = rest.find((one) => typeof one === 'object') as HeaderList | undefined;
    if (Array.isArray(headers)) {
      for (let i = 0; i < headers.length; i += 2) this.setHeader(String(headers[i]), headers[i + 1]);
    } else {
      for (const [name, value] of Object.entries((headers as OutgoingHttpHeaders | undefined) ?? {})) {
        if (value !== undefined) this.setHeader(name, value);
      }
    }
    return super.writeHead(status) as this;
  }
}

/**
 * Serves HTTP/2 requests with an HTTP/1.1 listener, through Node's compatibility API. With `grpcBeside`, gRPC streams
 * are left to another listener. Without `listener`, all other requests get 415. Headers longer than `headerBytes` get 431.
 */
export function serveHttp2Requests(
  server: Http2Server,
  listener: ((req: IncomingMessage, res: ServerResponse) => void) | undefined,
  grpcBeside: boolean,
  headerBytes: number,
  budget: ByteBudget | undefined,
): void {
  server.on('stream', (stream, headers, _flags, rawHeaders) => {
    stream.on('trailers', refuseLargeTrailers);
    if (grpcBeside && headers['content-type']?.startsWith('application/grpc')) return;
    // An unhandled stream error would end the process.
    stream.on('error', () => {});
    if (budget) chargeRequest(stream, budget);
    // The stream's reset may have arrived in the same chunk, and responding would then throw.
    if (stream.destroyed || stream.closed) {
      stream.destroy();
      return;
    }
    if (listener === undefined || headers[':method'] === 'CONNECT') {
      return refuse(stream, listener === undefined ? 415 : 405);
    }
    if (rawHeaders.reduce((bytes, part) => bytes + part.length, 0) > headerBytes) return refuse(stream, 431);
    headers.host ??= headers[':authority'];
    const req = new Http2ServerRequest(stream, headers, {}, rawHeaders as unknown as readonly string[]);
    const res = new Response(stream);
    // Handlers stop working for a destroyed response, but Node sets this property only under HTTP/1.1.
    stream.prependOnceListener('close', () => {
      res.destroyed = true;
    });
    if (headers.expect === '100-continue') res.writeContinue();
    listener(req as unknown as IncomingMessage, res as unknown as ServerResponse);
  });
}

/** Closes the stream after the response, so that a client that never ends its request cannot keep it open. */
function refuse(stream: ServerHttp2Stream, status: number): void {
  stream.respond({ ':status': status }, { endStream: true });
  stream.resume();
  stream.close();
}
