/** The rules of traffic rules, so that REST, `musterctl` and the readers of their keys accept the same documents. */
import { abridged, createObject, utf8 } from '@muster/base';
import { DOCUMENT_BOUNDS } from './instance-document.ts';
import {
  checkValue,
  checkWellFormed,
  FieldError,
  INSTANCE_FIELDS,
  INSTANCE_FILTERS,
  isMap,
} from './instance-schema.ts';
import { passedBound } from './json-bounds.ts';
import type { RouteRule, RouteTarget } from './resources.ts';
import { LOCAL_CLUSTER } from './service-keys.ts';

/** Every caller of a service gets its rules, and tries each route for each call. */
const RULES_MAX = { routes: 32, targets: 8, headers: 8, bytes: 32 * 1024 };
const TARGET_FIELDS = { ...INSTANCE_FILTERS, weight: INSTANCE_FIELDS.weight };
/** Clients set these themselves or drop them, so a rule would mean something else in each. */
const UNMATCHABLE = /^(host|content-length|connection|te|transfer-encoding|upgrade|muster-service)$|-bin$/;

/**
 * Checks `{ routes }`, and returns the routes with the names of headers in lowercase. Throws a `FieldError` whose field is the
 * place, such as `routes/1/to/0/version`.
 *
 * @example
 * parseRules({ routes: [{ headers: { 'X-Beta': '1' }, to: [{ version: '2.4.0' }] }] });
 */
export function parseRules(rules: unknown): RouteRule[] {
  const { routes } = checkMembers('', rules, ['routes']);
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
  return parsed;
}

function parseRoute(place: string, route: unknown): RouteRule {
  const { name, headers, pathPrefix, to } = checkMembers(place, route, [
    'name',
    'headers',
    'pathPrefix',
    'to',
  ]);
  checkText(`${place}/name`, name, /^.{1,64}$/u, 'text of 1 to 64 characters');
  checkText(
    `${place}/pathPrefix`,
    pathPrefix,
    /^\/[!-"$->@-~]{0,1023}$/,
    'an encoded path such as /v2/, without a query',
  );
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
  return {
    ...(route as RouteRule),
    ...(headers !== undefined && { headers: parseHeaders(`${place}/headers`, headers) }),
  };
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
    checkText(
      `${place}/${given}`,
      value ?? 0,
      /^[!-~]([ -~]{0,1022}[!-~])?$/,
      'a text in ASCII, in quotes if it is a number',
    );
    return [name, value as string];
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
  );
}

function checkList(place: string, value: unknown, least: number, most: number): readonly unknown[] {
  if (Array.isArray(value) && value.length >= least && value.length <= most) return value;
  throw new FieldError(place, `a list of ${least} to ${most} items`);
}

function checkText(place: string, value: unknown, pattern: RegExp, expected: string): void {
  if (value !== undefined)
    checkValue(
      place,
      { type: 'text', expected, accepts: (text) => typeof text === 'string' && pattern.test(text) },
      value,
    );
}

/** Whether a route takes every request. */
export const isCatchAll = ({ headers = {}, pathPrefix = '/' }: RouteRule): boolean =>
  pathPrefix === '/' && Object.keys(headers).length === 0;

/** Returns the targets of the route that takes every request. Among the local ones, `cluster: local` alone becomes the rest. */
export function splitCatchAll(routes: readonly RouteRule[]): Record<'local' | 'remote', RouteTarget[]> {
  const to = routes.find(isCatchAll)?.to ?? [];
  const remote = to.filter(({ cluster = LOCAL_CLUSTER }) => cluster !== LOCAL_CLUSTER);
  const local = to.filter((one) => !remote.includes(one)).map(({ cluster: _, ...target }) => target);
  return { local: [...new Map(local.map((one) => [describeTarget(one), one])).values()], remote };
}

const sumWeights = (targets: readonly RouteTarget[]) =>
  targets.reduce((sum, { weight = 1 }) => sum + weight, 0);

/** Makes the weights add up to `share`. */
const scaleWeights = (targets: readonly RouteTarget[], share: number): RouteTarget[] =>
  targets.map(({ weight = 1, ...filter }) => ({
    ...filter,
    weight: weight && Number(((share * weight) / sumWeights(targets)).toPrecision(6)),
  }));

/** Gives a version `share` per cent of the local calls, and the other local targets the rest in their old proportions. */
export function setVersionShare(routes: readonly RouteRule[], version: string, share: number): RouteRule[] {
  const others = splitCatchAll(routes).local.filter((target) => target.version !== version);
  const old = others.some(({ weight }) => weight !== 0)
    ? others
    : [...others.filter((one) => one.version), {}];
  // Without other targets, the old instances get calls only while the new version has none.
  const to = share === 100 ? [{ version }] : [...scaleWeights(old, 100 - share), { version, weight: share }];
  return replaceCatchAll(routes, to);
}

/** Gives other local targets to the route that takes every request, or adds such a route. Other clusters keep their shares. */
export function replaceCatchAll(routes: readonly RouteRule[], local: RouteTarget[]): RouteRule[] {
  const at = routes.findIndex(isCatchAll);
  const { remote } = splitCatchAll(routes);
  const share = 100 * (sumWeights(remote) / sumWeights(routes[at]?.to ?? [{}]));
  const to =
    remote.length > 0 ? [...scaleWeights(local, 100 - share), ...scaleWeights(remote, share)] : local;
  return at < 0 ? [...routes, { to }] : routes.with(at, { ...routes[at], to });
}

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
export function describeRoutes(routes: readonly RouteRule[]): string {
  const describe = ({ headers = {}, pathPrefix, to }: RouteRule) => {
    const conditions = [pathPrefix ?? [], Object.entries(headers).map((header) => header.join('='))].flat();
    const total = sumWeights(to);
    const formatShare = ({ weight = 1 }: RouteTarget) =>
      to.length > 1 ? ` ${Number(((100 * weight) / total).toFixed(2))} %` : '';
    const targets = to.map((target) => describeTarget(target) + formatShare(target)).join(', ');
    return conditions.length > 0 ? `${conditions.join(' ')} -> ${targets}` : targets;
  };
  return routes.map(describe).join('; ');
}
