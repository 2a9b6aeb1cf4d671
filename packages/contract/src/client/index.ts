/** What the SDK shares with `packages/calls` and the other clients. */
export { findRoundedNumbers, findUnsafeIntegers, restoreNumbers } from '../json/exact-json.ts';
export { getErrorCode } from './error-code.ts';
export { Listeners, type Off } from './listeners.ts';
export {
  type ClientErrorCode,
  closedError,
  MusterError,
  type MusterErrorCode,
  type ProblemLike,
  REQUEST_TIMEOUT,
  toMusterError,
} from './muster-error.ts';
