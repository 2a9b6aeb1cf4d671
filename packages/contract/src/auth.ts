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

/** The JOSE header of every scoped token. Its type tells it from the JWT of a login (RFC 8725, section 3.11). */
export const SCOPED_TOKEN_HEADER = { alg: 'HS256', typ: 'scoped+jwt' } as const;

const ENCODED_HEADER = 'eyJhbGciOiJIUzI1NiIsInR5cCI6InNjb3BlZCtqd3QifQ.';

/** Whether a credential claims to be a scoped token. It may still be forged or expired. */
export const isScopedToken = (token: string | undefined): token is string =>
  token?.startsWith(ENCODED_HEADER) === true;
