import { DISK_FULL_PREFIX, ERRORS, type ErrorCode, GrpcCode, KvError } from '@muster/contract';

/** A member refuses a write with these texts before it proposes it. A backup without room has another text. */
const DISK_REFUSALS: ReadonlySet<string> = new Set(
  [ERRORS.DISK_FULL, ERRORS.DISK_FAILED, ERRORS.TOO_MANY_OPEN_FILES].map(({ text }) => text),
);

/** The reason a call failed: the server's status, or an error of the connection. */
export class CallFailure extends Error {
  override readonly name = 'CallFailure';
  /** The gRPC status code. */
  readonly code: number;
  /** True when the request cannot have been carried out. */
  readonly notSent: boolean;
  /** Why a member of Muster has refused the login or the permission, or is not capable. */
  detail: string | undefined;

  constructor(code: number, text: string, notSent = false) {
    super(text);
    this.code = code;
    this.notSent = notSent;
  }

  get unavailable(): boolean {
    return this.code === GrpcCode.UNAVAILABLE;
  }

  /** True if a learner refused the call without executing it, so another member can take it. */
  get byLearner(): boolean {
    return this.message === ERRORS.LEARNER_UNSUPPORTED.text;
  }

  /**
   * True if the member refused the call without executing it, for a reason that others may not have. A missing leader
   * counts only with its own code, because a lock call reports it as UNKNOWN and may have written before.
   */
  get byUnfitMember(): boolean {
    return DISK_REFUSALS.has(this.message) || (this.unavailable && this.message === ERRORS.NO_LEADER.text);
  }

  /** True if too many logins were waiting. The code is UNAVAILABLE, but the member serves other calls. */
  get isLoginRefusal(): boolean {
    return this.message === ERRORS.TOO_MANY_LOGINS.text;
  }

  toKvError(): KvError {
    const error = fromGrpcStatus(this.code, this.message, this);
    return this.detail === undefined ? error : new KvError(error.code, { detail: this.detail });
  }
}

export const canceled = (notSent = false) => new CallFailure(GrpcCode.CANCELLED, 'context canceled', notSent);

export const deadlineExceeded = (notSent = false) =>
  new CallFailure(GrpcCode.DEADLINE_EXCEEDED, 'context deadline exceeded', notSent);

export const connectionDropped = () => new CallFailure(GrpcCode.UNAVAILABLE, 'Connection dropped');

export const undecodable = (thrown: unknown) =>
  new CallFailure(GrpcCode.INTERNAL, `the response cannot be decoded: ${(thrown as Error).message}`);

/** The closest error for each gRPC code, used when a text is not in the error table. */
const BY_CODE: readonly ErrorCode[] = [
  'INTERNAL',
  'CANCELED',
  'INTERNAL',
  'BAD_REQUEST',
  'DEADLINE',
  'NOT_FOUND',
  'CONFLICT',
  'PERMISSION_DENIED',
  'TOO_MANY_REQUESTS',
  'PRECONDITION_FAILED',
  'CONFLICT',
  'FUTURE_REVISION',
  'UNIMPLEMENTED',
  'INTERNAL',
  'UNAVAILABLE',
  'CORRUPT',
  'INVALID_AUTH_TOKEN',
];

/** A call fails with RESOURCE_EXHAUSTED and this text when its stream is reset for lack of memory, which may be after it has run. */
export const RESPONSE_LOST = 'Bandwidth exhausted or memory limit exceeded';

/** gRPC itself refuses a request that is more than 512 KiB above etcd's limit, and uses the code of a passing overload. */
const NOT_RECEIVED = /^grpc: received message (?:after decompression )?larger than max/;

/** gRPC calls this an internal error. But this client encodes correctly, so the content of the request was refused. */
const NOT_DECODED = 'grpc: error unmarshalling request: ';

/** Returns the known error with this text, or else an error that preserves the server's code and text. */
export function fromGrpcStatus(code: number, text: string, cause?: unknown): KvError {
  const known = KvError.fromText(text);
  if (known && ERRORS[known.code].grpc === code) return known;
  // Servers and proxies word a missed deadline in several ways, and callers expect etcd's text.
  if (code === GrpcCode.DEADLINE_EXCEEDED) return new KvError('DEADLINE', { detail: text });
  if (code === GrpcCode.RESOURCE_EXHAUSTED && text === RESPONSE_LOST)
    return new KvError('RESPONSE_DROPPED', { detail: text, cause });
  if (code === GrpcCode.RESOURCE_EXHAUSTED && NOT_RECEIVED.test(text))
    return new KvError('REQUEST_TOO_LARGE', { remote: { code, text } });
  if (code === GrpcCode.INTERNAL && text.startsWith(NOT_DECODED))
    return new KvError('BAD_REQUEST', { detail: text, remote: { code: GrpcCode.INVALID_ARGUMENT, text } });
  const row = text.startsWith(DISK_FULL_PREFIX) ? 'DISK_FULL' : (known?.code ?? BY_CODE[code] ?? 'INTERNAL');
  return new KvError(row, { remote: { code, text }, ...(cause === undefined ? {} : { cause }) });
}
