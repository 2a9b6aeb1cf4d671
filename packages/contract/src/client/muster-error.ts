import type { ErrorCode } from '../errors.ts';

/** Failures that arise on the client's side and so are not in the contract's table. */
export type ClientErrorCode =
  /** The connection failed before the server received the request, so the call had no effect. */
  | 'CONNECT_FAILED'
  /** The connection broke after the request was sent, so the server may have applied it. */
  | 'CONNECTION_LOST'
  /** The call's own deadline passed. */
  | 'DEADLINE'
  /** The caller's `AbortSignal` fired. */
  | 'ABORTED'
  /** The client (or the watch) was closed. */
  | 'CLOSED'
  /** The function in `auth.token` threw, returned no token, or has not answered. */
  | 'TOKEN_FAILED'
  /** The response does not follow the API contract. */
  | 'BAD_RESPONSE'
  /** The lock was not free within `wait`. */
  | 'LOCKED'
  /** The lock was lost or released. This is the abort reason of its signal. */
  | 'LOCK_LOST';

/** The stable name of a failure. A newer server may send a name that this version does not know. */
export type MusterErrorCode = ErrorCode | ClientErrorCode | (string & {});

/** A problem document (RFC 9457) from `/v1`. The SDK relies only on `code` and `status`. */
export type ProblemLike = {
  /** The stable name of the error, such as `NOT_FOUND`. Default: `INTERNAL`. */
  readonly code?: unknown;
  /** The HTTP status. Default: 500. */
  readonly status?: unknown;
  /** The first part of the message. By default the message is the `detail`, or else names the status. */
  readonly title?: unknown;
  /** The second part of the message, which says what went wrong in this case. Default: none. */
  readonly detail?: unknown;
  /** Whether another attempt may succeed. Default: true for the statuses 408 and 502 to 504. */
  readonly retryable?: unknown;
  readonly [member: string]: unknown;
};

/**
 * A server sends this status when a connection carries no complete request in time. If the client starts to use an idle
 * connection at that moment, it looks like the response to a request that the server never read.
 */
export const REQUEST_TIMEOUT = 408;

const RENEW_ADVICE = ' (to renew tokens, pass a function: auth: { token: () => … })';

type MusterErrorOptions = {
  readonly status?: number | undefined;
  readonly retryable?: boolean;
  readonly ambiguous?: boolean;
  readonly problem?: ProblemLike | undefined;
  readonly endpoint?: string | undefined;
  readonly cause?: unknown;
};

/**
 * The error type of the SDK. Check `code`, not the message.
 *
 * `retryable` tells whether the same call may succeed later. `ambiguous` means that the call may have been applied
 * although it failed, so read the key before you repeat a write.
 */
export class MusterError extends Error {
  override readonly name = 'MusterError';
  /** The stable name of the error, such as `NO_INSTANCE`. Test this, and not the message. */
  declare readonly code: MusterErrorCode;
  /** The HTTP status, or `undefined` if no response arrived. */
  declare readonly status: number | undefined;
  /** Whether another attempt may succeed. */
  declare readonly retryable: boolean;
  /** Whether the write may have been applied although the call has failed. */
  declare readonly ambiguous: boolean;
  /** The full problem document, with fields such as `current` or `compactRevision`. */
  declare readonly problem: ProblemLike | undefined;
  declare readonly endpoint: string | undefined;

  constructor(code: MusterErrorCode, message: string, options: MusterErrorOptions = {}) {
    super(message, options);
    this.code = code;
    this.status = options.status;
    this.retryable = options.retryable ?? false;
    this.ambiguous = options.ambiguous ?? false;
    this.problem = options.problem;
    this.endpoint = options.endpoint;
  }

  /** Creates an error from a problem document. `otherwise` is used if the document has no code. */
  static fromProblem(
    problem: ProblemLike,
    status = Number(problem.status) || 500,
    endpoint?: string,
    otherwise: MusterErrorCode = 'INTERNAL',
  ): MusterError {
    const code = typeof problem.code === 'string' ? problem.code : otherwise;
    // A proxy answers 502 or 504 if it has lost the member, which is like a broken connection.
    const retryable =
      typeof problem.retryable === 'boolean'
        ? problem.retryable
        : [REQUEST_TIMEOUT, 502, 503, 504].includes(status);
    const message = [problem.title, problem.detail].filter(Boolean).join(': ') || `HTTP status ${status}`;
    // A refusal with a status comes from a server, which does not know the SDK's options.
    const advice = code === 'INVALID_AUTH_TOKEN' && status === 401 ? RENEW_ADVICE : '';
    return new MusterError(code, message + advice, { status, retryable, problem, endpoint });
  }
}

/** Converts any thrown value to a `MusterError`. */
export function toMusterError(thrown: unknown): MusterError {
  if (thrown instanceof MusterError) return thrown;
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  return new MusterError('BAD_RESPONSE', message, { cause: thrown });
}

export function closedError(what: string): MusterError {
  return new MusterError('CLOSED', `${what} is closed`);
}
