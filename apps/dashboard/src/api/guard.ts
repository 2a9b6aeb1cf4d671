/** Keeps a dialog that is out of date from overwriting what somebody else has done since it opened. */
import type { ApiRequest, ApiResponse } from '@muster/sdk/admin';
import { getErrorCode } from './errors.ts';
import { call } from './session.ts';

/** The target of a request may also change in ways that do not matter to it, such as an instance's health. */
const ATTEMPTS_MAX = 5;

type Headers = Readonly<Record<string, string>>;

export type GuardedRequest = ApiRequest & {
  /** Reads the target, and rejects if it is not as the person has seen it. Otherwise it resolves with the headers of a precondition. */
  readonly guard?: () => Promise<Headers>;
};

/** Returns the request with the condition that its target is still as its guard has just found it. Rejects as the guard does. */
export async function addPrecondition({ guard, ...request }: GuardedRequest): Promise<ApiRequest> {
  if (!guard) return request;
  return { ...request, headers: { ...request.headers, ...(await guard()) } };
}

/** Sends a request with its precondition, and asks the guard again if that fails. */
export async function sendGuarded(request: GuardedRequest): Promise<ApiResponse<unknown>> {
  if (!request.guard) return call(request);
  for (let attempt = 1; ; attempt++) {
    const conditional = await addPrecondition(request);
    try {
      return await call(conditional);
    } catch (error) {
      if (getErrorCode(error) !== 'PRECONDITION_FAILED' || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/** Returns the precondition that the key behind a response is unchanged. Without an `ETag` there was no key. */
export function ifUnchangedSince({ header }: ApiResponse<unknown>): Headers {
  // A proxy that compresses a response makes its tag weak.
  const etag = header('etag')?.replace(/^W\//, '');
  return etag ? { 'if-match': etag } : { 'if-none-match': '*' };
}

/** Returns a guard's refusal. `change` is a sentence without its full stop. */
export const outdated = (change: string): Error => new Error(`${change}. Cancel, and look at it again.`);
