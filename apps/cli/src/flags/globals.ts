import { hostname, userInfo } from 'node:os';
import { orElse } from '@muster/base';
import { BadValue } from '@muster/process/flag-values';
import { CommandFailure } from '../process/failure.ts';
import type { GoDuration } from './duration.ts';
import { bool, duration, type FlagValues, filePath, groupFlags, string, strings } from './flag.ts';

export const FORMATS = ['simple', 'fields', 'json', 'protobuf', 'table'] as const;
export type Format = (typeof FORMATS)[number];

const FLAGS = {
  'allow-cleartext-password': bool('send a password or a token to another host even without TLS'),
  cacert: filePath('verify certificates of TLS-enabled secure servers using this CA bundle'),
  cert: filePath('identify secure client using this TLS certificate file'),
  'command-timeout': duration('timeout for short running command (excluding dial timeout)', '5s'),
  debug: bool('enable client-side debug logging'),
  'dial-timeout': duration('dial timeout for client connections', '2s'),
  'discovery-srv': string('not supported: use --endpoints', '', { short: 'd' }),
  'discovery-srv-name': string('not supported: use --endpoints'),
  endpoints: strings('the client URLs of the members', ['127.0.0.1:2379']),
  hex: bool('print byte strings as hex encoded strings'),
  'insecure-discovery': bool('ignored; accepted for compatibility with etcdctl', true),
  'insecure-skip-tls-verify': bool(
    'skip server certificate verification (CAUTION: this option should be enabled only for testing purposes)',
  ),
  'insecure-transport': bool('disable transport security for client connections', true),
  'keepalive-time': duration('keepalive time for client connections', '2s'),
  'keepalive-timeout': duration('keepalive timeout for client connections', '6s'),
  key: filePath('identify secure client using this TLS key file'),
  password: string(
    "password for authentication (if this option is used, --user option shouldn't include password)",
  ),
  token: string('authentication token, instead of a user and a password'),
  user: string('username[:password] for authentication (prompt if password is not supplied)'),
  'write-out': string('set the output format', 'simple', {
    short: 'w',
    placeholder: 'FORMAT',
    choices: FORMATS,
  }),
};

/** Flags of every command, with etcdctl's names and defaults. */
export const GLOBAL_FLAGS = groupFlags(FLAGS, {
  Output: ['write-out', 'hex'],
  'Cluster and login': ['endpoints', 'user', 'password', 'token', 'allow-cleartext-password'],
  TLS: ['cacert', 'cert', 'key', 'insecure-skip-tls-verify', 'insecure-transport'],
  Timeouts: ['command-timeout', 'dial-timeout', 'keepalive-time', 'keepalive-timeout'],
});

export type Globals = FlagValues<typeof GLOBAL_FLAGS>;

/** In order of precedence. */
const PREFIXES = ['MUSTERCTL_', 'ETCDCTL_'] as const;
/** Known variables that do not correspond to a global flag. */
const OTHERS = new Set([
  'ETCDCTL_API',
  'ETCDCTL_WATCH_KEY',
  'ETCDCTL_WATCH_RANGE_END',
  'MUSTERCTL_DEBUG_STACK',
  'MUSTERCTL_NAME',
]);

/** The values of these flags never appear in error messages. */
const SECRETS: ReadonlySet<string> = new Set(['password', 'token', 'user']);

/**
 * Fills in global flags from the environment by etcdctl's rules: an empty variable is ignored, a variable together with
 * its flag is an error, and an unknown variable causes a warning.
 */
export function withEnvironment(
  values: Readonly<Record<string, unknown>>,
  given: ReadonlySet<string>,
  env: Readonly<Record<string, string | undefined>>,
  warn: (message: string) => void,
): Globals {
  const merged: Record<string, unknown> = { ...values };
  const known = new Set<string>(OTHERS);
  for (const [name, flag] of Object.entries(GLOBAL_FLAGS)) {
    for (const prefix of [...PREFIXES].reverse()) {
      const variable = prefix + name.toUpperCase().replaceAll('-', '_');
      known.add(variable);
      const text = env[variable];
      if (text === undefined || text === '') continue;
      if (given.has(name)) {
        throw new CommandFailure(
          `conflicting environment variable "${variable}" is shadowed by corresponding command-line flag ` +
            '(either unset environment variable or disable flag)',
        );
      }
      try {
        merged[name] = flag.parse(text);
      } catch (error) {
        if (!(error instanceof BadValue)) throw error;
        const shown = SECRETS.has(name) ? '' : ` ${JSON.stringify(text)}`;
        throw new CommandFailure(`invalid value${shown} for ${variable}: ${error.message}`);
      }
    }
  }
  for (const variable of Object.keys(env)) {
    if (PREFIXES.some((prefix) => variable.startsWith(prefix)) && !known.has(variable)) {
      warn(`unrecognized environment variable ${variable}`);
    }
  }
  return merged as Globals;
}

/** How long one short call may take, in milliseconds; at least 1. */
export function callTimeoutMs(timeout: GoDuration): number {
  return Math.max(1, Math.round(timeout.ms));
}

/** Names the author of a change: the user of the flags, or else the local one. */
export function nameUser(globals: Globals): string {
  const [user] = globals.user.split(':');
  if (user) return user;
  // In a container the uid may have no user name.
  const name = orElse(() => userInfo().username, `user ${process.getuid?.()}`);
  return `${name}@${hostname()}`;
}
