import { ERRORS, GrpcCode, KvError } from '@muster/contract';

/** The gRPC code and text of a failed call. JSON clients get the same two in the error body. */
export class GrpcStatus extends Error {
  override readonly name = 'GrpcStatus';
  readonly code: number;
  /** Set if the server itself failed, which the operator must learn from the log. */
  readonly fault: KvError | undefined;
  /** Goes into the trailer `DETAIL_METADATA`, because etcd's clients compare the text. */
  detail: string | undefined;

  constructor(code: number, text: string, fault?: KvError) {
    super(text);
    this.code = code;
    this.fault = fault;
  }
}

/** Converts any thrown value to the status that the client sees. */
export function toGrpcStatus(thrown: unknown): GrpcStatus {
  if (thrown instanceof GrpcStatus) return thrown;
  const error = KvError.from(thrown);
  const { code, detail, row } = error;
  const text = code === 'BAD_REQUEST' && detail !== undefined ? detail : error.message;
  return new GrpcStatus(row.grpc, text, error.isFault ? error : undefined);
}

export function invalidArgument(text: string): GrpcStatus {
  return new GrpcStatus(GrpcCode.INVALID_ARGUMENT, text);
}

/** A temporary refusal: the client can retry later. */
export function tooManyRequests(): GrpcStatus {
  return new GrpcStatus(GrpcCode.RESOURCE_EXHAUSTED, ERRORS.TOO_MANY_REQUESTS.text);
}

/**
 * The status of a running call whose response finds no room. Clients take `too many requests` to mean that nothing has
 * happened, so only a call that can be repeated gets that.
 */
export function evicted(isRepeatable: boolean): GrpcStatus {
  return isRepeatable ? tooManyRequests() : toGrpcStatus(new KvError('RESPONSE_DROPPED'));
}

/** The status of a call that the server's shutdown interrupts. */
export function transportClosing(): GrpcStatus {
  return new GrpcStatus(GrpcCode.UNAVAILABLE, 'transport is closing');
}

export function messageTooLarge(bytes: number, maxBytes: number): GrpcStatus {
  return new GrpcStatus(
    GrpcCode.RESOURCE_EXHAUSTED,
    `grpc: received message larger than max (${bytes} vs. ${maxBytes})`,
  );
}

/** Milliseconds per unit letter of the `grpc-timeout` header. */
export const TIMEOUT_UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};
