/** Bounds the memory that Node keeps for HTTP/2 streams where their handlers cannot see it. */
import { constants, type ServerHttp2Stream } from 'node:http2';
import { type ByteBudget, headerCharge } from '@muster/base';

/** The measured memory of an open stream with its request and response objects. */
const REQUEST_BYTES = 12 * 1024;

/**
 * Charges a request until its stream closes, which a client can delay forever by not reading the response. gRPC calls
 * are limited by their number instead. If the budget evicts the request, its stream is destroyed.
 */
export function chargeRequest(stream: ServerHttp2Stream, budget: ByteBudget): void {
  const { session } = stream;
  if (session === undefined) return;
  const holder = { address: session.socket.remoteAddress ?? '', connection: session };
  budget.holdUntilClose(stream, holder, REQUEST_BYTES, () => reset(stream));
}

/** A listener for `trailers`. No handler reads them, but they occupy memory for as long as the stream is open. */
export function refuseLargeTrailers(
  this: ServerHttp2Stream,
  _fields: unknown,
  _flags: number,
  raw: readonly string[] = [],
): void {
  if (headerCharge(raw) > 0) reset(this);
}

function reset(stream: ServerHttp2Stream): void {
  stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  stream.destroy();
}
