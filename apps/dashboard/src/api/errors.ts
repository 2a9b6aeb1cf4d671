import { MusterError } from '@muster/sdk/browser';

/** etcd's texts begin with a prefix that means nothing to a person. */
export const getErrorMessage = (error: unknown): string =>
  (error instanceof Error ? error.message : String(error)).replaceAll('etcdserver: ', '');

/** Returns the HTTP status of a refusal, or `undefined` for any other failure. */
export function getErrorStatus(error: unknown): number | undefined {
  return error instanceof MusterError ? error.status : undefined;
}

/** Returns the code of a refusal, such as `COMPACTED`. */
export const getErrorCode = (error: unknown): string | undefined =>
  error instanceof MusterError ? error.code : undefined;
