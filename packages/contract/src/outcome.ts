/** The one meaning of a call's result, for outlier detection, traffic, rollouts and spans. */

/**
 * An HTTP status such as `404`, the name of a gRPC status such as `UNIMPLEMENTED`, or one of these:
 *
 * - `timeout`: the caller's time ran out.
 * - `reset`: the connection broke, or the response was cut short or malformed.
 * - `refused`: the instance's port is closed, or a server of another service has it.
 * - `unreachable`: no connection came about, or the service has no instance.
 * - `cancelled`: the caller left for a reason of its own.
 * - `pending`: the call has got nothing for unusually long. It counts as a call only when it ends, under its final status.
 */
export type CallStatus = string;

/** The class of a status. */
export type Outcome =
  | 'success'
  | 'clientError'
  | 'serverError'
  | 'timeout'
  | 'connectionError'
  | 'unfinished';

/** gRPC's statuses have the class of the HTTP status that google.rpc.Code gives them. */
const OUTCOMES: Readonly<Record<CallStatus, Outcome>> = {
  OK: 'success',
  429: 'serverError',
  RESOURCE_EXHAUSTED: 'serverError',
  UNKNOWN: 'serverError',
  UNIMPLEMENTED: 'serverError',
  INTERNAL: 'serverError',
  UNAVAILABLE: 'serverError',
  DATA_LOSS: 'serverError',
  DEADLINE_EXCEEDED: 'timeout',
  timeout: 'timeout',
  reset: 'connectionError',
  refused: 'connectionError',
  unreachable: 'connectionError',
  cancelled: 'unfinished',
  pending: 'unfinished',
};

export const classifyStatus = (status: CallStatus): Outcome =>
  OUTCOMES[status] ??
  (Number(status) < 400 ? 'success' : Number(status) >= 500 ? 'serverError' : 'clientError');

/** Whether a call with this outcome counts as an error of its instance. */
export const isError = (outcome: Outcome): boolean =>
  outcome === 'serverError' || outcome === 'timeout' || outcome === 'connectionError';
