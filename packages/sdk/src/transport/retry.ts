import type { HttpResponse } from './transport.ts';

/**
 * Says when a call can be retried.
 *
 * - `safe`: a retry has no further effect (reads, renewals, registrations with a chosen lease id).
 * - `conditional`: the call requires a revision, so it is applied at most once. A refusal after an attempt with an
 *   unknown outcome is marked `ambiguous`, because that attempt may have caused it.
 * - `once`: the call must not be resent if the server may have received it.
 */
export type RetryPolicy = 'safe' | 'conditional' | 'once';

/**
 * These codes mean that the request had no effect, so even a `once` call can be retried. Timeouts and leader changes
 * are not among them, because the proposal may still be committed.
 */
const NOT_APPLIED: ReadonlySet<string> = new Set([
  'NO_LEADER',
  'NOT_LEADER',
  'TOO_MANY_REQUESTS',
  'TOO_MANY_LOGINS',
  'RATE_LIMITED',
  'LEARNER_UNSUPPORTED',
  'DISK_FULL',
  'DISK_FAILED',
  'TOO_MANY_OPEN_FILES',
  'AUTH_OLD_REVISION',
]);

/** These failures are final, but the write may have been applied. As in etcd, the write that reaches the quota is. */
const FINAL_AMBIGUOUS: ReadonlySet<string> = new Set(['NO_SPACE', 'INTERNAL']);

type AttemptFailure = {
  /** Whether the server may have received the request. */
  readonly maybeSent: boolean;
  readonly retryable: boolean;
  readonly code: string;
};

type RetryDecision = 'again' | 'fail' | 'fail-ambiguous';

/** Decides what follows a failed attempt. `ambiguousBefore` means that an earlier attempt may have been applied. */
export function decideRetry(
  repeat: RetryPolicy,
  failure: AttemptFailure,
  ambiguousBefore: boolean,
): RetryDecision {
  const touched = failure.maybeSent && !NOT_APPLIED.has(failure.code);
  if (failure.retryable && (!touched || repeat !== 'once')) return 'again';
  const inDoubt = (touched && (failure.retryable || FINAL_AMBIGUOUS.has(failure.code))) || ambiguousBefore;
  return repeat !== 'safe' && inDoubt ? 'fail-ambiguous' : 'fail';
}

/** Returns whether the call may have been applied despite this failure. */
export function mayHaveApplied(failure: AttemptFailure): boolean {
  return failure.maybeSent && failure.retryable && !NOT_APPLIED.has(failure.code);
}

/** Returns the `Retry-After` header in milliseconds, or 0 if it is not a number of seconds. */
export function retryAfterMs(response: HttpResponse): number {
  const seconds = Number(response.header('retry-after') ?? '');
  return Number.isFinite(seconds) && seconds > 0 ? seconds * 1000 : 0;
}
