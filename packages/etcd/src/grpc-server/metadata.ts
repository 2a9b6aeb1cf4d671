/** Reads a call's gRPC metadata from its HTTP/2 headers. */
import { isUtf8 } from 'node:buffer';
import { orElse } from '@muster/base';
import { ANY_EPOCH, EPOCH_METADATA, GrpcCode, IMPERSONATE_METADATA, isForwarded } from '@muster/contract';
import type { Http2RequestHeaders } from '@muster/http2';
import type { EtcdCallOptions } from '@muster/kv';
import { GrpcStatus, TIMEOUT_UNIT_MS } from '../messages/status.ts';

/** Returns whether requests can be compressed. Only gzip is supported, as in etcd since 3.5. */
export function takesGzip(headers: Http2RequestHeaders): boolean {
  const encoding = headers['grpc-encoding'];
  if (encoding === undefined || encoding === 'identity') return false;
  if (encoding === 'gzip') return true;
  const text = `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(encoding)}`;
  throw new GrpcStatus(GrpcCode.UNIMPLEMENTED, text);
}

/** Throws `GrpcStatus` for malformed metadata. */
export function readCallOptions(
  headers: Http2RequestHeaders,
  certificateName: string | undefined,
  source: string | undefined,
): { -readonly [K in keyof EtcdCallOptions]: EtcdCallOptions[K] } {
  const options: { -readonly [K in keyof EtcdCallOptions]: EtcdCallOptions[K] } = {};
  const timeout = headers['grpc-timeout'];
  if (timeout !== undefined) options.timeoutMs = parseTimeoutMs(timeout);
  let token = readToken(headers);
  const impersonated = headers[IMPERSONATE_METADATA];
  if (impersonated !== undefined) {
    options.impersonate = orElse(() => decodeURIComponent(impersonated), '');
    token = token?.replace(IMPERSONATE_METADATA, '') || undefined;
  }
  if (token !== undefined) options.token = token;
  if (headers.hasleader === 'true') options.requireLeader = true;
  if (headers['muster-calls'] === 'false') options.calls = false;
  const epoch = headers[EPOCH_METADATA];
  if (epoch !== undefined && epoch !== ANY_EPOCH) options.epoch = epoch;
  // A browser shows its certificate for any page, and a proxy for any client.
  if (certificateName !== undefined && headers.origin === undefined && !isForwarded(headers))
    options.certificateName = certificateName;
  if (source !== undefined) options.source = source;
  const version = headers['client-api-version'];
  if (version !== undefined && !isValidText(version)) {
    throw new GrpcStatus(GrpcCode.INVALID_ARGUMENT, 'etcdserver: invalid client api version');
  }
  return options;
}

/** Clients of etcd send the token bare, under either name; web clients put a scheme before it. */
function readToken(headers: Http2RequestHeaders): string | undefined {
  return (headers.token ?? headers.authorization)?.replace(/^Bearer +/i, '');
}

function parseTimeoutMs(text: string): number {
  const match = /^(\d{1,8})([HMSmun])$/.exec(text);
  if (match === null)
    throw new GrpcStatus(GrpcCode.INTERNAL, `malformed grpc-timeout: ${JSON.stringify(text)}`);
  return Number(match[1]) * (TIMEOUT_UNIT_MS[match[2] as string] as number);
}

/** Header bytes arrive as Latin-1 text. */
const isValidText = (header: string): boolean => ASCII.test(header) || isUtf8(Buffer.from(header, 'latin1'));
const ASCII = /^[\x20-\x7e]*$/;
