import { MusterError } from '@muster/sdk/browser';

/** Words a failure for a person, to whom etcd's prefix and the SDK's advice to programmers mean nothing. */
export function getErrorMessage(error: unknown): string {
  const { problem, endpoint, status, ambiguous } = error instanceof MusterError ? error : ({} as MusterError);
  if (endpoint && status === undefined)
    return `${new URL(endpoint).host} did not answer.${ambiguous ? ' The request may have been applied all the same.' : ''}`;
  const text = problem?.detail ?? problem?.title ?? (error instanceof Error ? error.message : error);
  return String(text).replaceAll('etcdserver: ', '');
}

/** Returns the HTTP status of a refusal, or `undefined` for any other failure. */
export function getErrorStatus(error: unknown): number | undefined {
  return error instanceof MusterError ? error.status : undefined;
}

/** Returns the code of a refusal, such as `COMPACTED`. */
export const getErrorCode = (error: unknown): string | undefined =>
  error instanceof MusterError ? error.code : undefined;
