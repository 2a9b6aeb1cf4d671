/** The JOSE header of every scoped token. Its type tells it from the JWT of a login (RFC 8725, section 3.11). */
export const SCOPED_TOKEN_HEADER = { alg: 'HS256', typ: 'scoped+jwt' } as const;

const ENCODED_HEADER = 'eyJhbGciOiJIUzI1NiIsInR5cCI6InNjb3BlZCtqd3QifQ.';

/** Whether a credential claims to be a scoped token. It may still be forged or expired. */
export const isScopedToken = (token: string | undefined): token is string =>
  token?.startsWith(ENCODED_HEADER) === true;
