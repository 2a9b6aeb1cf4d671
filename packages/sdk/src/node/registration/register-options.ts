/** Completes the options of `register` from the `MUSTER_*` variables, and checks them by the contract's schema. */

import { type HealthCheck, parseDurationMs } from '@muster/contract';
import {
  checkValue,
  checkValues,
  FieldError,
  NAME_FIELDS,
  parseRegistration,
  REGISTRATION_FIELDS,
  readVariables,
} from '@muster/services';
import { formatDuration } from '../../core/duration.ts';
import { checkOptions, omitUndefined } from '../../core/options.ts';
import type { RegisterOptions as CommonOptions } from '../../services/services.ts';
import { REGISTER_OPTIONS } from '../../services/services.ts';
import type { AppServer, BunServer, DenoServer, NodeServer } from './app-server.ts';
import type { ShutdownOptions } from './graceful-shutdown.ts';
import type { Check } from './health-check.ts';
import { intervalMs } from './validation.ts';

/** A field that is not given is read from its variable, such as MUSTER_ZONE, MUSTER_VERSION or MUSTER_ADDRESS. */
export type RegisterOptions = Omit<CommonOptions, 'check'> & {
  /**
   * The instance's server, from `node:http`, Express, Fastify, Hono, Nest, `Bun.serve` or `Deno.serve`. The URL is
   * derived from it once it listens. A shutdown signal or `server.close()` drains the instance before the server
   * stops. A server of `node:http` responds with 421 to calls by name that are meant for another service.
   * It also counts its answers, for the traffic figures and for trials of configurations.
   * Under Next.js, its server is the default if `port` or `url` names its port.
   */
  readonly server?: NodeServer | BunServer | DenoServer;
  /**
   * A probe that decides the instance's health, such as `{ http: '/healthz' }`. It excludes `health`. Default: MUSTER_CHECK, or
   * else none.
   */
  readonly check?: Check;
  /**
   * How the instance leaves on a signal. With `false` the SDK handles no signal for it. By default SIGTERM and SIGINT drain the
   * instance, close its `server` and deregister it.
   */
  readonly shutdown?: false | ShutdownOptions;
};

const { namespace: _, ...FIELDS } = REGISTRATION_FIELDS;

/** MUSTER_PORT and MUSTER_URL can be true for only one server of the process, which is this one. */
let published:
  | { readonly server: object | undefined; readonly own: AppServer; readonly name: string }
  | undefined;

/** Throws a `FieldError` for a bad value, whether it is an option or a variable. */
export function resolveOptions(
  given: RegisterOptions,
  own: AppServer | undefined,
  endpoints: readonly string[],
): RegisterOptions {
  checkValue('name', NAME_FIELDS.name, given.name);
  checkOptions('services.register', given, { ...REGISTER_OPTIONS, server: 1, shutdown: 1 });
  // `health` and `check` exclude each other, and a server with a port of its own is not the one at MUSTER_URL.
  const decided = given.health ?? given.check;
  const env = given.port === undefined ? process.env : { ...process.env, MUSTER_URL: '' };
  const variables = readVariables(FIELDS, env, { ...given, health: decided, check: decided }, endpoints);
  // The variables count seconds, as REST does.
  for (const time of ['ttl', 'warmup'])
    if (typeof variables[time] === 'number') variables[time] = `${variables[time]}s`;
  const options = { ...variables, ...omitUndefined(given) } as RegisterOptions;
  checkFields(options);
  if (!own || (variables.port ?? variables.url) === undefined) return options;
  if (published?.own.isListening && published.server !== given.server)
    throw new FieldError(
      'port',
      `a port or a url for ${given.name}, because MUSTER_PORT and MUSTER_URL are those of ${published.name}`,
    );
  published = { server: given.server, own, name: given.name };
  return options;
}

function checkFields(options: RegisterOptions): void {
  const { name, id, server, shutdown, signal, healthInterval, health, ttl, check, ...fields } = options;
  checkValues(NAME_FIELDS, { id });
  if (healthInterval !== undefined) intervalMs(healthInterval, 'healthInterval');
  if (health && check) throw new FieldError('check', 'health or check, not both');
  checkValues(FIELDS, { check });
  const sent = check && toRestCheck(check);
  // Only the registry needs to be protected from frequent probes.
  const isFrequent = !fields.permanent && (parseDurationMs(String(sent?.interval)) || 1000) < 1000;
  parseRegistration({
    ...(server && { url: 'http://localhost' }),
    ...fields,
    health: typeof health === 'function' ? undefined : health,
    ttl: formatDuration(ttl, 'ttl'),
    warmup: formatDuration(fields.warmup, 'warmup'),
    check: isFrequent ? { ...sent, interval: '1s' } : sent,
  });
}

/** Returns a check as REST takes it. Throws `BAD_REQUEST` if one of its times is a number. */
export function toRestCheck(check: Check): HealthCheck {
  for (const option of ['interval', 'timeout'] as const)
    if (typeof check[option] === 'number') intervalMs(check[option], option);
  return omitUndefined(check) as HealthCheck;
}
