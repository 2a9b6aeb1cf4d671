import { KvError } from './errors.ts';

/** Whether the error asks for a login or a permission, which shows that the cluster itself is serving. */
export function isAuthError(thrown: unknown): boolean {
  const { code } = KvError.from(thrown);
  return code === 'USER_EMPTY' || code === 'PERMISSION_DENIED';
}

/** Resolves to `undefined` if the caller lacks the login or the permission for the call. */
export async function permitted<T>(asked: Promise<T>): Promise<T | undefined> {
  try {
    return await asked;
  } catch (thrown) {
    if (isAuthError(thrown)) return undefined;
    throw thrown;
  }
}

/** Explains NO_SPACE, with its remedy. */
export const NO_SPACE_REMEDY =
  'the store has reached --quota-backend-bytes (alarm NOSPACE): compact it, delete what is not needed, and run `musterctl alarm disarm`';
