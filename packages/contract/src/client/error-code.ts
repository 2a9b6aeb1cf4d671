/** Reads the codes of Node's errors. */

/** Returns the code of an error. If a host name has several addresses, the code is ECONNREFUSED only if every address refused. */
export function getErrorCode(error: unknown): unknown {
  const { code, errors } = (error ?? {}) as { code?: unknown; errors?: unknown };
  const codes = Array.isArray(errors) ? errors.map(getErrorCode) : [];
  return (
    codes.find((addressCode) => addressCode !== 'ECONNREFUSED' && addressCode !== 'EADDRNOTAVAIL') ?? code
  );
}
