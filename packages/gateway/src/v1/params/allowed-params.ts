import { badRequest } from '../../http/problem-details.ts';

/** A parameter with its default value is always accepted. */
const DEFAULTS: Readonly<Record<string, unknown>> = {
  consistency: 'linearizable',
  encoding: 'auto',
  sort: 'key',
  order: 'asc',
  coalesce: 'none',
};

/** Throws BAD_REQUEST for parameters outside `fitting`, unless false. `what` names the request in the message. */
export function requireFitting(query: object, what: string, fitting: readonly string[]): void {
  const idle = Object.entries(query)
    .filter(([name, value]) => value !== undefined && value !== false && value !== DEFAULTS[name])
    .map(([name]) => name)
    .filter((name) => !fitting.includes(name));
  if (idle.length === 0) return;
  const expected = `one of ${fitting.join(', ')}`;
  throw badRequest(
    `query: ${idle.join(', ')} cannot be used with ${what}: ${expected} expected`,
    idle.map((name) => ({ in: 'query', pointer: `/${name}`, expected })),
  );
}

/** Refuses `encoding` unless the response contains values in JSON. */
export function requireValues(encoding: string | undefined, hasValues: boolean, expected: string): void {
  if (hasValues || encoding === undefined || encoding === DEFAULTS.encoding) return;
  throw badRequest(`query: encoding applies only to responses with values in JSON: ${expected} expected`, [
    { in: 'query', pointer: '/encoding', expected },
  ]);
}
