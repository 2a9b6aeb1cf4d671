/** Reads how a call has ended from what HTTP/2 reports of its stream. */
import { orElse } from '@muster/base';
import { DETAIL_METADATA, GrpcCode } from '@muster/contract';
import { type ClientStream, Http2Code } from '@muster/http2';
import { CallFailure, connectionDropped, RESPONSE_LOST } from './call-failure.ts';

/** etcd reports this as an unknown error if it loses its leader just before a write. The write is not in any log. */
const PROPOSAL_DROPPED = 'raft proposal dropped';

/** The codes for the answers of a server that does not speak gRPC, such as a proxy (gRPC's `http-grpc-status-mapping.md`). */
const BY_HTTP_STATUS: Readonly<Record<number, number>> = {
  400: GrpcCode.INTERNAL,
  401: GrpcCode.UNAUTHENTICATED,
  403: GrpcCode.PERMISSION_DENIED,
  404: GrpcCode.UNIMPLEMENTED,
  429: GrpcCode.UNAVAILABLE,
  502: GrpcCode.UNAVAILABLE,
  503: GrpcCode.UNAVAILABLE,
  504: GrpcCode.UNAVAILABLE,
};

/** `fields` has alternating names and values. */
export function findField(fields: readonly string[], name: string): string | undefined {
  for (let i = 0; i < fields.length; i += 2) if (fields[i] === name) return fields[i + 1];
  return undefined;
}

/** Reads the last fields of a response. Returns `undefined` if the call has succeeded. */
export function readStatus(fields: readonly string[]): CallFailure | undefined {
  const status = findField(fields, 'grpc-status');
  if (status === '0') return undefined;
  if (status === undefined) return new CallFailure(GrpcCode.UNAVAILABLE, 'Call ended without gRPC status');

  const text = decodeText(findField(fields, 'grpc-message') ?? '');
  if (text === PROPOSAL_DROPPED) return new CallFailure(GrpcCode.UNAVAILABLE, text, true);

  const failure = new CallFailure(/^[1-9]\d?$/.test(status) ? Number(status) : GrpcCode.UNKNOWN, text);
  const detail = findField(fields, DETAIL_METADATA);
  if (detail !== undefined) failure.detail = decodeText(detail);
  return failure;
}

const decodeText = (text: string): string => orElse(() => decodeURIComponent(text), text);

export const fromHttpStatus = (status: number): CallFailure =>
  new CallFailure(BY_HTTP_STATUS[status] ?? GrpcCode.UNKNOWN, `Received HTTP status code ${status}`);

/** Says why a stream has closed before the end of its response. */
export function fromClosedStream({ isRefused, peerResetCode, ownResetCode }: ClientStream): CallFailure {
  if (isRefused) return new CallFailure(GrpcCode.UNAVAILABLE, 'Stream refused by server', true);

  const code = peerResetCode ?? ownResetCode;
  if (code === undefined) return connectionDropped();
  if (code === Http2Code.CANCEL) return new CallFailure(GrpcCode.CANCELLED, 'Call cancelled');
  if (code === Http2Code.ENHANCE_YOUR_CALM)
    return new CallFailure(GrpcCode.RESOURCE_EXHAUSTED, RESPONSE_LOST);
  return new CallFailure(GrpcCode.UNAVAILABLE, `The stream was reset with code ${code}`);
}
