/** Encodes the headers of a call. */
import { ANY_EPOCH, EPOCH_METADATA, GrpcCode, IMPERSONATE_METADATA } from '@muster/contract';
import { encodeHeaders } from '@muster/http2';
import { CallFailure } from './call-failure.ts';

/** etcd's own clients send this metadata, and servers count requests by it. */
const CLIENT_API_VERSION = '3.5';
/** A member answers a longer head by closing the connection, with the calls of all who share it. */
const HEAD_BYTES_MAX = 64 * 1024;
/** `grpc-timeout` has at most eight digits. */
const TIMEOUT_MAX = 99_999_999;

/** What the headers of a call tell the server. */
export type CallMetadata = {
  readonly token?: string | undefined;
  readonly impersonate?: string | undefined;
  readonly requireLeader?: boolean | undefined;
  readonly calls?: false | undefined;
  /** If set, only the store with this epoch accepts the call. */
  readonly epoch?: string | undefined;
  /** The deadline in milliseconds from now, if there is one. */
  readonly timeoutMs?: number | undefined;
};

/** Throws if the metadata cannot be sent. */
export function encodeRequestHead(
  scheme: string,
  authority: string,
  path: string,
  metadata: CallMetadata,
): Buffer {
  const { token = '', impersonate, requireLeader, calls, epoch = ANY_EPOCH, timeoutMs } = metadata;
  const headers = ['content-type', 'application/grpc', 'te', 'trailers'];
  headers.push('client-api-version', CLIENT_API_VERSION, EPOCH_METADATA, epoch);
  if (impersonate !== undefined) {
    headers.push(IMPERSONATE_METADATA, encodeURIComponent(impersonate));
    headers.push('token', IMPERSONATE_METADATA + token);
  } else if (token !== '') headers.push('token', token);
  if (requireLeader) headers.push('hasleader', 'true');
  if (calls === false) headers.push('muster-calls', 'false');
  if (timeoutMs !== undefined) headers.push('grpc-timeout', formatTimeout(timeoutMs));

  const head = encodeHeaders(
    [':method', 'POST', ':scheme', scheme, ':authority', authority, ':path', path],
    headers,
  );
  if (head.length <= HEAD_BYTES_MAX) return head;
  throw new CallFailure(GrpcCode.INVALID_ARGUMENT, "the call's metadata is too large", true);
}

/** A timeout of more than three years is shortened to that. */
function formatTimeout(ms: number): string {
  if (ms <= TIMEOUT_MAX) return `${Math.ceil(ms)}m`;
  return `${Math.min(Math.ceil(ms / 1000), TIMEOUT_MAX)}S`;
}
