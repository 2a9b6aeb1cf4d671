/**
 * Says what kind of failure has ended an attempt, and what follows from each kind. `Attempt.failed` carries that out. A status that
 * is recorded goes on to `pick/outlier-detection.ts`, which says when an instance is avoided or ejected for it. The table is for
 * failures before the headers of a response. `ResponseProgress.incomplete` classifies those that come later, such as a reset within the body.
 */
import type { CallStatus } from '@muster/contract';
import { getErrorCode } from '@muster/contract/client';
import { Http2Code } from '@muster/http2';
import type { Interruption } from './response-progress.ts';

/** These errors mean that the request is invalid, so a retry on another instance would fail too. */
const INVALID_REQUEST_CODES: ReadonlySet<unknown> = new Set([
  'UND_ERR_INVALID_ARG',
  'UND_ERR_NOT_SUPPORTED',
  'UND_ERR_REQ_CONTENT_LENGTH_MISMATCH',
]);
/** While a request is being sent, errors with these names come from a body that cannot be encoded or read. */
const INVALID_BODY_NAMES: ReadonlySet<unknown> = new Set(['TypeError', 'NotReadableError']);
/**
 * These errors mean that this machine is out of descriptors or buffers, so they do not count against the instance.
 * EADDRNOTAVAIL does count, because it depends on the destination: there is no local address or port for it.
 */
const LOCAL_RESOURCE_CODES: ReadonlySet<unknown> = new Set(['EMFILE', 'ENFILE', 'ENOBUFS']);
/** These errors mean that the server has closed or reset the connection. */
const LOST_CONNECTION_CODES: ReadonlySet<unknown> = new Set(['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET']);
/** The codes of undici's `bodyTimeout`, and of the timeouts of libraries such as axios. */
const TIMEOUTS: ReadonlySet<unknown> = new Set(['UND_ERR_BODY_TIMEOUT', 'ETIMEDOUT']);

/**
 * How far an attempt has got. It is `overtaken` if another attempt of its call has connected sooner, and `misdirected` if a server of
 * another service has refused the request unread. It is `declined` if its instance lacks an asset that another version may have.
 */
export type AttemptState = 'connecting' | 'overtaken' | 'sent' | 'misdirected' | 'declined';

/** What is known about an attempt at the moment of its failure. */
export type FailureFacts = {
  /** The error of the HTTP client, which may be any value. */
  readonly error: unknown;
  /** How far the attempt had got. */
  readonly state: AttemptState;
  /** Whether the headers of the response had arrived. */
  readonly hasResponse: boolean;
  /** Whether the caller has aborted the request. */
  readonly isAborted: boolean;
  /** Whether reading the request's body has failed. */
  readonly hasBodyFailed: boolean;
};

/**
 * Tells `ServiceCall.tryNext` how a request may go on. An `unread` request goes to the same instance once more. An `unsent` request goes to
 * another instance, and a `sent` request does so only if it is idempotent. A request for a `missing` asset goes to another version.
 */
export type Retry = 'unread' | 'unsent' | 'sent' | 'missing' | 'never';

type Consequences = {
  /** The status that the balancer and the meter record for the instance. Without a status, the failure does not count against it. */
  readonly status?: CallStatus;
  /** Whether the time that the attempt has waited counts as a lower bound of the instance's latency. */
  readonly boundsLatency?: true;
  /** Whether the instance's process is suspected to be dead until its next response. `Target.isCutOff` says what follows. */
  readonly cutsOff?: true;
  /** Whether the call's span lists the attempt as failed. */
  readonly isTraced?: true;
  /** How the request may go on. */
  readonly retry: Retry;
};

const TABLE = {
  /** Nothing listens at the instance's address, or another service does. */
  refused: { status: 'refused', isTraced: true, retry: 'unsent' },
  /** No connection came about for another reason, such as a timeout or a reset while connecting. */
  unreachable: { status: 'unreachable', isTraced: true, retry: 'unsent' },
  /** The connection was reset or closed after the request was sent, or what came back was no valid response. */
  reset: { status: 'reset', cutsOff: true, isTraced: true, retry: 'sent' },
  /** The HTTP client has stopped waiting for the response. */
  timeout: { status: 'timeout', cutsOff: true, isTraced: true, retry: 'sent' },
  /** The instance wants the other version of HTTP or a new connection, or its TLS handshake may succeed with the other `Trust`. */
  unread: { retry: 'unread' },
  /** The instance lacks an asset, which may belong to a page of another version. */
  declined: { retry: 'missing' },
  /** Another attempt of the call has connected sooner. */
  overtaken: { boundsLatency: true, retry: 'unsent' },

  /** This machine has run out of descriptors or buffers, before or after the request was sent. */
  exhaustedBeforeSending: { isTraced: true, retry: 'unsent' },
  exhaustedAfterSending: { cutsOff: true, isTraced: true, retry: 'sent' },

  /** The caller has left before the request was sent. */
  abandoned: { boundsLatency: true, retry: 'never' },
  /** The caller has left before the response was overdue. */
  cancelled: { status: 'cancelled', retry: 'never' },
  /** The caller has left because the response was overdue. */
  deadlineExceeded: { status: 'timeout', retry: 'never' },
  /** The request or its body is at fault. */
  invalid: { retry: 'never' },
  /** The request or its body is at fault, but the instance has refused the connection too. */
  invalidAndRefused: { status: 'refused', retry: 'never' },
} as const satisfies Record<string, Consequences>;

/** A kind of failure before the headers of a response. */
export type FailureKind = keyof typeof TABLE;
export const CONSEQUENCES: Readonly<Record<FailureKind, Consequences>> = TABLE;

/**
 * Classifies a failure before the headers of a response. `isLate` means that the response was overdue. `isUnread` means that the
 * instance has not processed the request, and may do so if it is sent again.
 */
export function classifyFailure(
  symptoms: FailureFacts,
  { isLate, isUnread }: { readonly isLate: boolean; readonly isUnread: boolean },
): FailureKind {
  if (isCausedByCaller(symptoms)) return classifyCallersFailure(symptoms, isLate);
  if (symptoms.state === 'declined') return 'declined';
  if (isUnread) return 'unread';
  if (symptoms.state === 'overtaken') return 'overtaken';
  if (isRefused(symptoms)) return 'refused';

  const wasSent = symptoms.state === 'sent';
  if (isExhausted(symptoms.error)) return wasSent ? 'exhaustedAfterSending' : 'exhaustedBeforeSending';
  if (!wasSent) return 'unreachable';
  return isLate ? 'timeout' : 'reset';
}

function classifyCallersFailure(symptoms: FailureFacts, isLate: boolean): FailureKind {
  const { state, isAborted } = symptoms;
  if (isAborted && state === 'sent') return isLate ? 'deadlineExceeded' : 'cancelled';
  if (isAborted || state === 'overtaken') return 'abandoned';
  return isRefused(symptoms) ? 'invalidAndRefused' : 'invalid';
}

/** Classifies a failure after the headers of a response. It is never retried, and `ResponseProgress.incomplete` gives its status. */
export function classifyEnding(symptoms: FailureFacts): Interruption {
  if (isTimeout(symptoms.error)) return 'timeout';
  return isCausedByCaller(symptoms) || isExhausted(symptoms.error) ? 'cancelled' : 'cut';
}

/** Whether the caller has left, or has made a request that would fail at any instance. */
export function isCausedByCaller({
  error,
  state,
  hasResponse,
  isAborted,
  hasBodyFailed,
}: FailureFacts): boolean {
  const code = getErrorCode(error);
  if (isAborted || hasBodyFailed || INVALID_REQUEST_CODES.has(code)) return true;

  const name = getErrorName(error);
  // Every failure to connect has a code. A `URIError` comes from encoding the query.
  if (state === 'connecting') return code === undefined || name === 'URIError';
  return state === 'sent' && !hasResponse && INVALID_BODY_NAMES.has(name);
}

/** Whether the error says that the wait for the headers of a response has timed out. */
export const isHeadersTimeout = (error: unknown): boolean =>
  isTimeout(error) || getErrorCode(error) === 'UND_ERR_HEADERS_TIMEOUT';

const isTimeout = (error: unknown) =>
  getErrorName(error) === 'TimeoutError' || TIMEOUTS.has(getErrorCode(error));

const isExhausted = (error: unknown) => LOCAL_RESOURCE_CODES.has(getErrorCode(error));

const isRefused = ({ state, error }: FailureFacts) =>
  state === 'misdirected' || (state === 'connecting' && getErrorCode(error) === 'ECONNREFUSED');

const getErrorName = (error: unknown) => (error as { name?: unknown } | null | undefined)?.name;

/** Whether an HTTP/2 connection has reached a limit of its server, as with Node's `maxSessionMemory` during another's large download. */
export const isConnectionFull = (error: unknown): boolean =>
  (error as { rstCode?: unknown } | null | undefined)?.rstCode === Http2Code.ENHANCE_YOUR_CALM;

/** Whether the server has closed or reset the connection. It may have found the connection idle just as the request arrived, or it may have crashed. */
export const isConnectionLost = (error: unknown): boolean =>
  LOST_CONNECTION_CODES.has((error as { code?: unknown } | null | undefined)?.code);
