/** The checks that the registry runs, as an instance's document holds them. */
import {
  CHECK_SCHEMAS,
  type HealthCheck,
  INSTANCE_HEALTHS,
  parseDurationMs,
  type Verdict,
} from '@muster/contract';

/** A valid check with all defaults filled in. */
export type StoredCheck = HealthCheck &
  Required<Pick<HealthCheck, 'interval' | 'timeout' | 'failures' | 'passes'>>;

const INTERVAL_MS = { least: 1000, most: 3_600_000 };
const TIMEOUT_MS = { least: 100, most: 60_000 };
const DEFAULT_TIMEOUT_MS = 2000;
const PATH = /^\/[!-~]*$/;
const GRPC_SERVICE = /^[ -~]+$/;
const REASON_CHARS_MAX = 2048;
const HEADER_NAME = /^[a-z\d][\w.-]{0,127}$/i;
const HEADER_VALUE = /^[!-~]([ -~]*[!-~])?$/;
const HOST = /^([\w.-]{1,255}|\[[\da-f:.]{2,45}\])(:\d{1,5})?$/i;
/** These describe the connection or a body, which are the probe's own business. */
const FRAMING_HEADER =
  /^((proxy-)?connection|keep-alive|upgrade|te|http2-settings|transfer-encoding|content-length|expect)$/i;

/** An instance's document has this in place of the value of each of its check's headers. */
export const HIDDEN_VALUE = '(hidden)';

/** What readers are told until a verdict is stored. */
export const NO_VERDICT: Verdict = {
  health: 'critical',
  reason: 'not probed yet: if this stays, start a member or gateway with --health-check-networks',
  hasPassed: false,
};

/** Returns the check with its defaults, or else the member that is wrong and what was expected of it. */
export function parseCheck(from: Readonly<Record<string, unknown>>): StoredCheck | [string, string] {
  const { http, tcp, grpc, port, tls, headers, interval = '10s', failures = 3, passes = 2 } = from;
  if ([http, tcp, grpc].filter((kind) => kind !== undefined).length !== 1)
    return ['check', 'exactly one of http, tcp and grpc'];
  if (http !== undefined && !matches(http, PATH, CHECK_SCHEMAS.http))
    return ['check.http', 'a path such as /healthz, in ASCII and without spaces'];
  if (tcp !== undefined && tcp !== true) return ['check.tcp', 'true'];
  if (grpc !== undefined && grpc !== true && !matches(grpc, GRPC_SERVICE, CHECK_SCHEMAS.grpc.oneOf[1]))
    return ['check.grpc', 'true or the name of a service'];
  if (port !== undefined && !isCount(port, CHECK_SCHEMAS.port))
    return ['check.port', formatRange(CHECK_SCHEMAS.port)];
  if (tls !== undefined && (typeof tls !== 'boolean' || tcp))
    return ['check.tls', 'true or false, and only with http or grpc'];
  const expected = headers !== undefined && (tcp ? 'http or grpc with it' : findHeaderMistake(headers));
  if (expected) return ['check.headers', expected];
  const intervalMs = durationWithin(interval, INTERVAL_MS);
  if (intervalMs === undefined) return ['check.interval', '1s to 1h'];
  const { timeout = intervalMs < DEFAULT_TIMEOUT_MS ? interval : '2s' } = from;
  if ((durationWithin(timeout, TIMEOUT_MS) ?? Number.POSITIVE_INFINITY) > intervalMs)
    return ['check.timeout', '100ms to 1m, and no more than the interval'];
  if (!isCount(failures, CHECK_SCHEMAS.failures))
    return ['check.failures', formatRange(CHECK_SCHEMAS.failures)];
  if (!isCount(passes, CHECK_SCHEMAS.passes)) return ['check.passes', formatRange(CHECK_SCHEMAS.passes)];
  const fields = Object.entries({ http, tcp, grpc, port, tls, headers, interval, timeout, failures, passes });
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined)) as StoredCheck;
}

/** Returns what was expected of the headers, if they are wrong. It quotes no value, which may be a secret. */
function findHeaderMistake(headers: unknown): string | undefined {
  const {
    minProperties: minimum,
    maxProperties: maximum,
    additionalProperties: text,
  } = CHECK_SCHEMAS.headers;
  const isMap = Object.prototype.toString.call(headers) === '[object Object]';
  const entries = isMap ? Object.entries(headers as object) : [];
  const names = new Set(entries.map(([name]) => name.toLowerCase()));
  if (!isCount(entries.length, { minimum, maximum }) || names.size < entries.length)
    return `${minimum} to ${maximum} different names with values, such as { Host: 'shop.example' }, or in a flag headers.Host=shop.example`;
  for (const [name, value] of entries) {
    if (!HEADER_NAME.test(name)) return "names of letters, digits and '._-'";
    if (FRAMING_HEADER.test(name)) return `no ${name}, because the probe manages its connection itself`;
    if (!matches(value, HEADER_VALUE, text))
      return `for ${name} a text of 1 to ${text.maxLength} ASCII characters, without a line break or surrounding spaces`;
    if (name.toLowerCase() === 'host' && value !== HIDDEN_VALUE && !matches(value, HOST, text))
      return `for ${name} a name such as shop.example or shop.example:8080`;
  }
  return undefined;
}

/** Returns the check as the readers of its instance may see it. */
export function hideHeaders(check: HealthCheck): HealthCheck {
  if (!check.headers) return check;
  const hidden = Object.keys(check.headers).map((name) => [name, HIDDEN_VALUE]);
  return { ...check, headers: Object.fromEntries(hidden) };
}

/** Returns `undefined` unless the fields are those of a verdict. */
export function parseVerdict(from: Readonly<Record<string, unknown>>): Verdict | undefined {
  const health = INSTANCE_HEALTHS.find((candidate) => candidate === from.health);
  if (health === undefined || typeof from.reason !== 'string') return undefined;
  return {
    health,
    reason: from.reason.slice(0, REASON_CHARS_MAX).toWellFormed(),
    hasPassed: from.hasPassed === true,
  };
}

const matches = (value: unknown, pattern: RegExp, { maxLength }: { readonly maxLength: number }): boolean =>
  typeof value === 'string' && value.length <= maxLength && pattern.test(value);

type Range = { readonly minimum: number; readonly maximum: number };

const isCount = (value: unknown, { minimum, maximum }: Range): boolean =>
  Number.isInteger(value) && (value as number) >= minimum && (value as number) <= maximum;

const formatRange = ({ minimum, maximum }: Range): string => `${minimum} to ${maximum}`;

function durationWithin(value: unknown, { least, most }: typeof INTERVAL_MS): number | undefined {
  const ms = typeof value === 'string' ? parseDurationMs(value) : undefined;
  return ms !== undefined && ms >= least && ms <= most ? ms : undefined;
}
