import { orElse } from '@muster/base';
import { MusterError, type ProblemLike } from '@muster/contract/client';

export {
  type ClientErrorCode,
  closedError,
  MusterError,
  type MusterErrorCode,
  type ProblemLike,
  REQUEST_TIMEOUT,
  toMusterError,
} from '@muster/contract/client';

/** Parses a body that should be a JSON object, such as a problem document. Any other body has no members. */
export function parseProblem(body: string): ProblemLike {
  return orElse(() => Object(JSON.parse(body)), {});
}

export function abortedError(signal: AbortSignal): MusterError {
  return new MusterError('ABORTED', 'the call was aborted', { cause: signal.reason });
}
