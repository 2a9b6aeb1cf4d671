/** Traffic rules. REST, `musterd ctl` and the readers of the rules' keys all use this file, so that they accept the same documents. */
import { abridged, createObject, utf8 } from '@muster/base';
import {
  LOCAL_CLUSTER,
  passedBound,
  type Rollout,
  type RolloutStart,
  type RouteRule,
  type RouteTarget,
  type Rules,
} from '@muster/contract';
import { DOCUMENT_BOUNDS } from '../instance/instance-document.ts';
import {
  checkValue,
  checkWellFormed,
  FieldError,
  INSTANCE_FIELDS,
  INSTANCE_FILTERS,
  isMap,
} from '../instance/instance-schema.ts';

/** Every caller of a service gets its rules, and tries each route for each call. */
const RULES_MAX = { routes: 32, targets: 8, headers: 8, bytes: 32 * 1024 };
const TARGET_FIELDS = { ...INSTANCE_FILTERS, weight: INSTANCE_FIELDS.weight };
/** Clients set these headers themselves or drop them, so a rule would mean something else in each client. */
const UNMATCHABLE = /^(host|content-length|connection|te|transfer-encoding|upgrade|muster-service)$|-bin$/;

/** The parts of a request that conditions can test. */
export type RequestHead = {
  readonly method: string;
  /** The path and the query, as the caller gave them. */
  readonly path: string;
  /** Returns the values of a header, joined by commas. `name` is in lowercase, and is not `host`. */
  getHeader(name: string): string | undefined;
};

/** The type of each condition's value, by the condition's name. */
export type RouteConditions = Required<Omit<RouteRule, 'name' | 'to'>>;

type Matcher = (request: RequestHead) => boolean;

type Condition<Value> = {
  /** Returns the value as it is stored, or throws a `FieldError` whose field is `place`. */
  parse(place: string, value: unknown): Value;
  /** Returns the tests that a request must pass. A value that holds for every request needs no test. */
  compile(value: Value): Matcher[];
  /** Returns the words that stand for the value in the description of a route. */
  describe(value: Value): string[];
};

/** Each condition of `RouteRule` in the OpenAPI document has a row here. CONTRIBUTING.md shows how to add a row. */
export const ROUTE_CONDITIONS: { [Name in keyof RouteConditions]: Condition<RouteConditions[Name]> } = {
  pathPrefix: {
    parse: (place, value) =>
      checkText(place, value, /^\/[!-"$->@-~]{0,1023}$/, 'an encoded path such as /v2/, without a query'),
    compile: (prefix) => (prefix === '/' ? [] : [({ path }) => path.startsWith(prefix)]),
    describe: (prefix) => [prefix],
  },
  headers: {
    parse: parseHeaders,
    compile: (headers) =>
      Object.entries(headers).map(
        ([name, value]) =>
          (request) =>
            request.getHeader(name) === value,
      ),
    describe: (headers) => Object.entries(headers).map((header) => header.join('=')),
  },
};

/** A client may be older than its server, and must not take a route with a condition that it cannot test. */
const UNKNOWN: Omit<Condition<unknown>, 'parse'> = { compile: () => [() => false], describe: () => ['?'] };

/**
 * Checks `{ routes, affinity, canary }`, and returns them with the names of headers in lowercase. Throws a `FieldError` whose field is the
 * place, such as `routes/1/to/0/version`.
 *
 * @example
 * parseRules({ routes: [{ headers: { 'X-Beta': '1' }, to: [{ version: '2.4.0' }] }] });
 */
export function parseRules(rules: unknown): Rules {
  const { routes, affinity, canary } = checkMembers('', rules, ['routes', 'affinity', 'canary']);
  const parsed = checkList('routes', routes, 0, RULES_MAX.routes).map((route, at) =>
    parseRoute(`routes/${at}`, route),
  );
  checkWellFormed({ routes: parsed });
  const bytes = utf8(JSON.stringify(parsed));
  if (
    bytes.length > RULES_MAX.bytes ||
    passedBound(bytes, { ...DOCUMENT_BOUNDS, parts: DOCUMENT_BOUNDS.parts / 2 })
  )
    throw new FieldError(
      'routes',
      `at most ${RULES_MAX.bytes} bytes and ${DOCUMENT_BOUNDS.parts / 2} values`,
    );
  return {
    routes: parsed,
    ...(affinity !== undefined && { affinity: parseAffinity(affinity) }),
    ...(canary !== undefined && { canary: parseCanary(canary, parsed) }),
  };
}

function parseCanary(canary: unknown, routes: readonly RouteRule[]): string {
  const targets = routes.find(isCatchAll)?.to ?? [];
  const isExact = typeof canary === 'string' && !canary.startsWith('^');
  if (isExact && findVersionTarget(targets, canary)) return canary;
  throw new FieldError(
    'canary',
    'an exact version that is the only filter of a target of the first route without conditions',
  );
}

function parseAffinity(affinity: unknown): NonNullable<Rules['affinity']> {
  const { cookie, header } = checkMembers('affinity', affinity, ['cookie', 'header']);
  const name = checkText('affinity', cookie ?? header, /^[\w.-]{1,128}$/, 'the name of a cookie or a header');
  if (header === undefined) return { cookie: name };
  const isReserved = UNMATCHABLE.test(name.toLowerCase()) || /^(cookie|baggage|tracestate)$/i.test(name);
  if (cookie === undefined && !isReserved) return { header: name.toLowerCase() };
  throw new FieldError('affinity', 'either a cookie, or a header that holds only a session');
}

function parseRoute(place: string, route: unknown): RouteRule {
  const members = { ...checkMembers(place, route, ['name', ...Object.keys(ROUTE_CONDITIONS), 'to']) };
  const { name, to } = members;
  if (name !== undefined) checkText(`${place}/name`, name, /^.{1,64}$/u, 'text of 1 to 64 characters');
  for (const [name, { parse }] of Object.entries(ROUTE_CONDITIONS))
    if (members[name] !== undefined) members[name] = parse(`${place}/${name}`, members[name]);
  const targets = checkList(`${place}/to`, to, 1, RULES_MAX.targets).map((target, at) => {
    const fields = checkMembers(`${place}/to/${at}`, target, Object.keys(TARGET_FIELDS));
    for (const [name, field] of Object.entries(TARGET_FIELDS))
      if (name in fields) checkValue(`${place}/to/${at}/${name}`, field, fields[name]);
    return fields as RouteTarget;
  });
  if (new Set(targets.map(describeTarget)).size < targets.length)
    throw new FieldError(`${place}/to`, 'targets with different filters');
  if (targets.every(({ weight }) => weight === 0))
    throw new FieldError(`${place}/to`, 'a target with a weight above 0');
  return members as RouteRule;
}

function parseHeaders(place: string, headers: unknown): Record<string, string> {
  if (!isMap(headers) || Object.keys(headers).length > RULES_MAX.headers)
    throw new FieldError(place, `up to ${RULES_MAX.headers} names with values, such as { "x-beta": "1" }`);
  const entries = Object.entries(headers).map(([given, value], _, all): [string, string] => {
    const name = given.toLowerCase();
    const isRepeated = all.some(([other]) => other !== given && other.toLowerCase() === name);
    if (!/^[\w.-]{1,128}$/.test(name) || UNMATCHABLE.test(name) || isRepeated)
      throw new FieldError(
        place,
        `different names of headers that an application sets, got ${abridged(given, 60)}`,
      );
    const expected = 'a text in ASCII, in quotes if it is a number';
    return [name, checkText(`${place}/${given}`, value, /^[!-~]([ -~]{0,1022}[!-~])?$/, expected)];
  });
  return createObject(entries);
}

function checkMembers(place: string, value: unknown, names: readonly string[]): Record<string, unknown> {
  if (!isMap(value))
    throw new FieldError(place || 'rules', `an object with members out of ${names.join(', ')}`);
  const unknown = Object.keys(value).find((name) => !names.includes(name));
  if (unknown === undefined) return value;
  throw new FieldError(
    `${place && `${place}/`}${abridged(unknown, 60)}`,
    `one of the members ${names.join(', ')}`,
    'body',
    'UNKNOWN_FIELD',
  );
}

function checkList(place: string, value: unknown, least: number, most: number): readonly unknown[] {
  if (Array.isArray(value) && value.length >= least && value.length <= most) return value;
  throw new FieldError(place, `a list of ${least} to ${most} items`);
}

function checkText(place: string, value: unknown, pattern: RegExp, expected: string): string {
  const accepts = (text: unknown) => typeof text === 'string' && pattern.test(text);
  checkValue(place, { type: 'text', expected, accepts }, value);
  return value as string;
}

/** Returns the conditions that a route has, in the order of the table, each as its row and its value. */
function listConditions({ name: _, to: __, ...values }: RouteRule) {
  const rows: Record<string, typeof UNKNOWN> = ROUTE_CONDITIONS;
  return Object.entries({ ...rows, ...values }).flatMap(([name, value]) =>
    name in values && value !== undefined ? { row: rows[name] ?? UNKNOWN, value } : [],
  );
}

/** Returns a test of whether a request meets all conditions of a valid route, or `undefined` if every request does. */
export function compileConditions(route: RouteRule): Matcher | undefined {
  const matchers = listConditions(route).flatMap(({ row, value }) => row.compile(value));
  if (matchers.length === 0) return undefined;
  return matchers.reduce((first, second) => (request) => first(request) && second(request));
}

/** Whether a route takes every request. */
export const isCatchAll = (route: RouteRule): boolean => compileConditions(route) === undefined;

export const isRemoteTarget = ({ cluster = LOCAL_CLUSTER }: RouteTarget): boolean =>
  cluster !== LOCAL_CLUSTER;

/** Returns the target that selects all local instances of a version, and no others. */
export function findVersionTarget(targets: readonly RouteTarget[], version: string): RouteTarget | undefined {
  const key = describeTarget({ version });
  return targets.find((target) => describeTarget(target) === key);
}

export const sumWeights = (targets: readonly Pick<RouteTarget, 'weight'>[]): number =>
  targets.reduce((sum, { weight = 1 }) => sum + weight, 0);

/** Says which instances a target selects, such as `version=2.4.0`. */
export function describeTarget({ weight: _, metadata = {}, ...filter }: RouteTarget): string {
  const conditions = [
    ...Object.entries(filter),
    ...Object.entries(metadata).map(([name, value]) => [`meta.${name}`, value]),
  ];
  return (
    conditions
      .map(([name, value]) => `${name}=${value}`)
      .sort()
      .join(' ') || 'the rest'
  );
}

/** Says what the routes do, such as `x-beta=1 -> version=2.4.0; the rest 95 %, version=2.4.0 5 %`. */
export function describeRoutes(routes: readonly RouteRule[], affinity: Rules['affinity'] = {}): string {
  const describe = (route: RouteRule) => {
    const { to } = route;
    const conditions = listConditions(route).flatMap(({ row, value }) => row.describe(value));
    const total = sumWeights(to);
    const formatShare = ({ weight = 1 }: RouteTarget) =>
      to.length > 1 ? ` ${Number(((100 * weight) / total).toFixed(2))} %` : '';
    const targets = to.map((target) => describeTarget(target) + formatShare(target)).join(', ');
    return conditions.length > 0 ? `${conditions.join(' ')} -> ${targets}` : targets;
  };
  const sessions = Object.entries(affinity).map(([kind, name]) => `affinity by the ${kind} ${name}`);
  return [...routes.map(describe), ...sessions].join('; ');
}

/** Whether `start` accepts the change of an operation that `rollout` does not, so that joining `rollout` would ignore the operator. */
export function acceptsMore({ accept = [] }: RolloutStart, rollout: Rollout): boolean {
  return accept.some((operation) => !rollout.accept?.includes(operation));
}
