/** Writes gRPC responses to an HTTP/2 stream. */
import { abridged } from '@muster/base';
import { DETAIL_METADATA, EPOCH_METADATA } from '@muster/contract';
import { encodeFields, type ServerStream } from '@muster/http2';
import type { GrpcStatus } from '../messages/status.ts';

const HEADERS = [':status', '200', 'content-type', 'application/grpc'];
const PLAIN_HEADERS = encodeFields(HEADERS);
const OK_TRAILERS = encodeFields(['grpc-status', '0', 'grpc-message', '']);

const DETAIL_CHARS_MAX = 600;

const statusFields = ({ code, message, detail }: GrpcStatus) => [
  'grpc-status',
  String(code),
  'grpc-message',
  // A message can quote the client, and escaping makes it up to nine times as long.
  percentEncoded(abridged(message)),
  ...(detail === undefined ? [] : [DETAIL_METADATA, percentEncoded(abridged(detail, DETAIL_CHARS_MAX))]),
];

/** Sends the response headers; `finish` must follow. `epoch` is set only if the client asked for it. */
export function begin(stream: ServerStream, epoch: string | undefined): void {
  stream.respond(epoch === undefined ? PLAIN_HEADERS : encodeFields([...HEADERS, EPOCH_METADATA, epoch]));
}

/** Ends a response whose headers have been sent. */
export function finish(stream: ServerStream, status?: GrpcStatus): void {
  stream.end(status === undefined ? OK_TRAILERS : encodeFields(statusFields(status)));
}

/** Sends an error as a single HEADERS frame. */
export function refuse(stream: ServerStream, status: GrpcStatus, httpStatus = 200): void {
  stream.end(encodeFields([...HEADERS.with(1, String(httpStatus)), ...statusFields(status)]));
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
