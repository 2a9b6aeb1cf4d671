/** Reads the header `Accept` (RFC 9110, section 12.5.1). */

/** A weight of 0 says that a type is not acceptable. */
const REFUSED = /;\s*q=0(?:\.0*)?\s*(?:;|$)/i;

/** Lists the acceptable types and ranges of types, in lower case. */
export function listAccepted(header = ''): string[] {
  const ranges = header.split(',').filter((range) => !REFUSED.test(range));
  return ranges.map((range) => range.replace(/;.*/, '').trim().toLowerCase()).filter(Boolean);
}

/**
 * Whether a client asks for `type` and for nothing else, apart from the type of errors. Libraries such as axios name JSON beside
 * `*` without their user's knowledge, so that must not change what a resource returns.
 */
export function acceptsOnly(header: string | undefined, type: string): boolean {
  if (header === undefined || header === '*/*') return false;

  const types = listAccepted(header).filter((accepted) => accepted !== 'application/problem+json');
  return types.length > 0 && types.every((accepted) => accepted === type);
}
