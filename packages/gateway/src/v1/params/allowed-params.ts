import { badRequest } from '../../http/problem-details.ts';

/** A parameter with its default value is always accepted. */
const DEFAULTS: Readonly<Record<string, unknown>> = {
  consistency: 'linearizable',
  encoding: 'auto',
  sort: 'key',
  order: 'asc',
  coalesce: 'none',
};

/** Throws BAD_REQUEST for parameters outside `allowed`, unless false. `what` names the request in the message. */
export function requireAllowedParams(query: object, what: string, allowed: readonly string[]): void {
  const unexpected = Object.entries(query)
    .filter(([name, value]) => value !== undefined && value !== false && value !== DEFAULTS[name])
    .map(([name]) => name)
    .filter((name) => !allowed.includes(name.replace(/\..*/s, '.*')));
  if (unexpected.length === 0) return;
  const expected = `one of ${allowed.join(', ')}`;
  throw badRequest(
    `query: ${unexpected.join(', ')} cannot be used with ${what}: ${expected} expected`,
    unexpected.map((name) => ({ in: 'query', pointer: `/${name}`, expected })),
  );
}

/** Refuses `encoding` unless the response contains values in JSON. */
export function requireValues(encoding: string | undefined, hasValues: boolean, expected: string): void {
  if (hasValues || encoding === undefined || encoding === DEFAULTS.encoding) return;
  throw badRequest(`query: encoding applies only to responses with values in JSON: ${expected} expected`, [
    { in: 'query', pointer: '/encoding', expected },
  ]);
}
