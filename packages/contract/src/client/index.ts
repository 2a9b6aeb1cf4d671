/** What the SDK and `packages/calls` share. */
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
