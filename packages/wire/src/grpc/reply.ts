/** Writes gRPC responses to an HTTP/2 stream. */
import { constants, type ServerHttp2Stream, type ServerStreamResponseOptions } from 'node:http2';
import type { GrpcStatus } from '@muster/etcd';
import { EPOCH_METADATA } from './metadata.ts';

const HEADERS = { ':status': 200, 'content-type': 'application/grpc' } as const;
const OK_TRAILERS = { 'grpc-status': '0', 'grpc-message': '' } as const;
const WITH_TRAILERS: ServerStreamResponseOptions = { waitForTrailers: true };
const WITHOUT_BODY: ServerStreamResponseOptions = { endStream: true };

const statusFields = (status: GrpcStatus) => ({
  'grpc-status': String(status.code),
  'grpc-message': percentEncoded(status.message),
});

/** Sends the response headers; `finish` must follow. `epoch` is set only if the client asked for it. */
export function begin(stream: ServerHttp2Stream, epoch: string | undefined): void {
  stream.respond(epoch === undefined ? HEADERS : { ...HEADERS, [EPOCH_METADATA]: epoch }, WITH_TRAILERS);
}

/** Sends one message and the trailers, writing its buffers no faster than the client reads them. */
export function answer(
  stream: ServerHttp2Stream,
  [first, ...others]: readonly Buffer[],
  epoch: string | undefined,
): void {
  begin(stream, epoch);
  if (others.length === 0) return finish(stream, undefined, first);
  let next = 0;
  const writeOn = (): void => {
    while (next < others.length) {
      if (stream.destroyed) return;
      if (stream.write(others[next++])) continue;
      stream.once('drain', writeOn);
      return;
    }
    finish(stream);
  };
  stream.write(first);
  writeOn();
}

/** Ends a response whose headers have been sent. */
export function finish(stream: ServerHttp2Stream, status?: GrpcStatus, last?: Buffer): void {
  stream.on('wantTrailers', () => {
    if (stream.destroyed) return;
    stream.sendTrailers(status === undefined ? OK_TRAILERS : statusFields(status));
    stopInput(stream);
  });
  if (last === undefined) stream.end();
  else stream.end(last);
}

/** Sends an error as a single HEADERS frame. */
export function refuse(stream: ServerHttp2Stream, status: GrpcStatus): void {
  if (stream.destroyed || stream.closed) return;
  stream.respond({ ...HEADERS, ...statusFields(status) }, WITHOUT_BODY);
  stopInput(stream);
}

/**
 * Tells a client that is still sending to stop. This is deferred because the end of its input might already have
 * arrived unread, and an immediate reset would replace the trailers.
 */
function stopInput(stream: ServerHttp2Stream): void {
  if (stream.readableEnded) return;
  setImmediate(() => {
    if (!stream.readableEnded && !stream.destroyed) stream.close(constants.NGHTTP2_NO_ERROR);
  });
}

/** Encodes a status text for `grpc-message`. The percent sign and all bytes outside printable ASCII are escaped. */
export function percentEncoded(text: string): string {
  if (PLAIN.test(text)) return text;
  let encoded = '';
  for (const byte of Buffer.from(text, 'utf8')) {
    const plain = byte >= 0x20 && byte <= 0x7e && byte !== PERCENT;
    encoded += plain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return encoded;
}
const PLAIN = /^[\x20-\x24\x26-\x7e]*$/;
const PERCENT = 0x25;
