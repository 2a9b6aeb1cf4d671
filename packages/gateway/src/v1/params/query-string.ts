import { badRequest } from '../../http/problem-details.ts';

const PARAMETERS_MAX = 100;

/** Throws BAD_REQUEST for invalid escapes instead of guessing. */
export function percentDecode(text: string, where: string): string {
  if (!text.includes('%')) return text;
  try {
    return decodeURIComponent(text);
  } catch {
    throw badRequest(
      `${where}: bad percent-encoding; each % needs two hex digits, and the result must be UTF-8 ` +
        `(use keyB64 for other bytes)`,
      [{ in: where.split(' ')[0] as string, pointer: '', expected: 'percent-encoded UTF-8' }],
    );
  }
}

/**
 * Returns names and values in order, strictly decoded. Each value is split at its unescaped commas, and a name without
 * `=` has no parts. `+` is a space. Throws BAD_REQUEST beyond 100 parameters.
 */
export function parseQuery(query: string): [string, string[]][] {
  const out: [string, string[]][] = [];
  for (const pair of query.split('&')) {
    if (pair === '') continue;
    if (out.length === PARAMETERS_MAX)
      throw badRequest(`query: at most ${PARAMETERS_MAX} parameters expected`);
    const equals = pair.indexOf('=');
    const [name, value] = equals === -1 ? [pair] : [pair.slice(0, equals), pair.slice(equals + 1)];
    const decode = (text: string): string => percentDecode(text.replaceAll('+', ' '), `query ${name}`);
    out.push([decode(name), value?.split(',').map(decode) ?? []]);
  }
  return out;
}
