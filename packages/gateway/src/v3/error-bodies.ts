import { STATUS_CODES } from 'node:http';
import { abridged, goString } from '@muster/base';
import { httpStatusOfGrpc } from '@muster/contract';
import type { GrpcStatus } from '@muster/etcd';

/** A message may quote the client's input. */
const quoted = (message: string): string => goString(abridged(message));

/** The error body of a unary call. Clients of etcd 3.5 read `error`; clients of 3.6 read `message` and `code`. */
export function errorBody(error: GrpcStatus): string {
  const text = quoted(error.message);
  return `{"error":${text},"message":${text},"code":${error.code}}`;
}

/** The last line of a failed stream, without a newline. It has the keys of etcd 3.5, plus `code` for clients of 3.6. */
export function streamErrorBody(error: GrpcStatus): string {
  const { code, message } = error;
  const http = httpStatusOfGrpc(code);
  const status = STATUS_CODES[http] ?? '';
  return `{"error":{"grpc_code":${code},"http_code":${http},"message":${quoted(message)},"http_status":"${status}","code":${code}}}`;
}
