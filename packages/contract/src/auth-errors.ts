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

/** Resolves with `undefined` if the call fails with this code. */
export function unless<T>(code: KvError['code'], asked: Promise<T>): Promise<T | undefined> {
  return asked.catch((thrown) => (KvError.from(thrown).code === code ? undefined : Promise.reject(thrown)));
}

/** Explains NO_SPACE, with its remedy. */
export const NO_SPACE_REMEDY =
  'the store has reached --quota-backend-bytes (alarm NOSPACE): compact it, delete what is not needed, and run `musterctl alarm disarm`';

/** Whether the store has refused the credentials (HTTP 401 or 403), as opposed to being unable to answer. */
export function isRefusal(thrown: unknown): boolean {
  const { http } = KvError.from(thrown).row;
  return http === 401 || http === 403;
}
