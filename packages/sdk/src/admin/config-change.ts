/** Follows a change of a configuration to its end, for `send`, for the commands and for `musterd up`. */
import { type Clock, sleep } from '@muster/base';
import {
  type ConfigChangedLayer,
  type ConfigRollout,
  describeRolloutFailure,
  toRolloutExitStatus,
} from '@muster/contract';
import { abortedError, MusterError } from '../core/errors.ts';
import { CALL_TIMEOUT_MS } from '../core/limits.ts';
import type { CallOptions } from '../transport/rest-client.ts';
import type { ApiRequest, ApiResponse } from './api-request.ts';
import { readRollout } from './config-requests.ts';

/** A member that hangs is left this long after the timeout of a request. */
const WAIT_MS = 5000;
const RETRY_MS = 500;
const OUTAGE_MAX_MS = 120_000;

/** What it takes to follow a change. */
type ChangeFollower = {
  /** Sends a request once. The server may hold it for `waitMs`. */
  poll(request: ApiRequest<ConfigRollout>, waitMs: number): Promise<ApiResponse<ConfigRollout>>;
  /** The clock for pauses. */
  readonly clock: Clock;
  /** Ends the following. */
  readonly signal?: AbortSignal | undefined;
  /** Is told the first error of each outage. */
  onOutage?(error: unknown): void;
};

/** Is `send`, for one client. */
type Send = (
  request: ApiRequest<ConfigRollout>,
  options: CallOptions & { readonly retry: false },
) => Promise<ApiResponse<ConfigRollout>>;

export function toPoll(send: Send, signal?: AbortSignal): ChangeFollower['poll'] {
  return (request, waitMs) =>
    send(request, { ...(signal && { signal }), timeout: CALL_TIMEOUT_MS + waitMs, retry: false });
}

/** Only a call that has itself rolled a change back gets that state as its first answer. That end is then its success. */
export const findGoal = ({ state }: ConfigRollout): 'rolled-back' | undefined =>
  state === 'rolled-back' ? state : undefined;

/** Yields `first`, and then the state after each poll, until the change is done. It outlasts an outage of two minutes. */
export async function* pollChange(
  first: ConfigRollout,
  { poll, clock, signal, onOutage }: ChangeFollower,
): AsyncGenerator<ConfigRollout> {
  const { id, layers, drift } = first;
  let rollout = first;
  let ifNoneMatch: string | undefined;
  let awaySinceMs: number | undefined;

  yield rollout;
  while (!rollout.done) {
    try {
      const wait = ifNoneMatch === undefined ? undefined : (`${WAIT_MS}ms` as const);
      const request = readRollout(layers[0] as ConfigChangedLayer, { id, ifNoneMatch, wait });
      const { status, body, header } = await poll(request, WAIT_MS);
      // Only the answer to the write has the drift.
      if (status !== 304) rollout = { ...body, ...(drift && { drift }) };
      ifNoneMatch = header('etag') ?? ifNoneMatch;
      awaySinceMs = undefined;
      yield rollout;
    } catch (error) {
      if (signal?.aborted || !isOutage(error)) throw error;
      if (awaySinceMs === undefined) onOutage?.(error);

      awaySinceMs ??= clock.nowMs();
      if (clock.nowMs() - awaySinceMs > OUTAGE_MAX_MS) throw describeLoss(error);
      await sleep(clock, RETRY_MS, signal);
      if (signal?.aborted) throw abortedError(signal);
    }
  }
}

/** Resolves with the change when it is done. */
export async function awaitChange(first: ConfigRollout, follower: ChangeFollower): Promise<ConfigRollout> {
  let last = first;
  for await (const rollout of pollChange(first, follower)) last = rollout;
  return last;
}

/** Throws where the command would exit with another status than 0. */
export function requireSuccess(rollout: ConfigRollout, goal: 'rolled-back' | undefined): void {
  const exitStatus = toRolloutExitStatus(rollout, goal);
  if (exitStatus === 0) return;

  const shortfall = rollout.drift
    ? { code: 'CONFLICT', layers: rollout.drift }
    : { code: 'CONFIG_UNCONFIRMED' };
  const refusal = exitStatus === 6 ? { code: 'CONFIG_REFUSED', status: 422 } : { ...shortfall, status: 409 };
  throw MusterError.fromProblem({ ...refusal, detail: describeRolloutFailure(rollout, goal), rollout });
}

/** Returns whether a request that has failed so may succeed later. */
export function isOutage(error: unknown): boolean {
  const { code, problem } = error as Partial<MusterError>;
  const status = Number(problem?.status || 503);
  return code !== 'CLOSED' && code !== 'NOT_CAPABLE' && (status >= 500 || status === 429);
}

function describeLoss(cause: unknown): MusterError {
  const message = `the end of the change is unknown, because the registry stays away: ${(cause as Error).message}`;
  return new MusterError('UNAVAILABLE', message, { cause, ambiguous: true });
}
