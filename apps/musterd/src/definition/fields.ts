/** What describes a service. The fields of `muster.yaml`, its JSON Schema, and the flags of `musterd run` and `musterd init service` come from this table. */
import { goDurationMs } from '@muster/base';
import { LANE_FIELD } from '@muster/cli/command-line';
import {
  type Fields,
  INSTANCE_FIELDS,
  type InstanceField,
  isMap,
  isWithin,
  NAME_FIELDS,
  REGISTRATION_FIELDS,
} from '@muster/services';
import type { CommandLine, ConfigSpec, ServiceSpec } from '@muster/supervisor';
import { PROXY_FIELDS } from '../proxy/options.ts';
import { CONFIG_FIELDS } from '../supervisor/config-options.ts';
import { parseSignal } from '../supervisor/signals.ts';
import { HEALTHCHECK_FLAGS } from './healthcheck.ts';

type ServiceField = InstanceField & {
  /** The flags that spell the field together, if it has members. By default it has one flag. */
  readonly flags?: Fields;
};

const isText = (value: unknown) => typeof value === 'string' && value.trim() !== '';
export const areTexts = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every((item) => typeof item === 'string');
export const isCommand = (value: unknown): value is CommandLine =>
  isText(value) || (areTexts(value) && isText(value[0]));
const oneOf = (words: readonly unknown[], help: string): InstanceField => {
  return {
    type: 'text',
    expected: `one of ${words.join(', ')}`,
    accepts: (word) => words.includes(word),
    help,
  };
};

const DAY_MS = 86_400_000;
const SECONDS = {
  type: 'number',
  expected: 'up to 3600 seconds',
  accepts: (seconds: unknown) => Number.isInteger(seconds) && Number(seconds) >= 0 && Number(seconds) <= 3600,
} as const;
const TIME = {
  type: 'number',
  expected: 'a time of up to 24h, such as 30s or 1m30s',
  accepts: (time: unknown) => isWithin(convertToMs(time as string), 0, DAY_MS),
} as const;
const SWITCH = INSTANCE_FIELDS.permanent;
const NO_FLAGS = {};

/** Each of these fields also has a `MUSTER_*` variable. A program would pass the others on to a `musterd` of its own. */
export const VARIABLE_FIELDS = {
  ...REGISTRATION_FIELDS,
  lane: LANE_FIELD,
  listenPort: {
    ...INSTANCE_FIELDS.port,
    flag: 'listen-port',
    help: 'The port on which the program listens. The default is --port, the port in --url, or a free one.',
  },
  health: {
    ...INSTANCE_FIELDS.health,
    help: 'A path such as /healthz that must answer with success, or else the health that the instance reports.',
  },
  scheme: {
    type: 'text',
    expected: 'a scheme such as http, https or grpc',
    accepts: (scheme) =>
      /^[a-z][a-z\d+.-]*$/.test(String(scheme)) && INSTANCE_FIELDS.url.accepts(`${scheme}://a`),
    help: 'What the program speaks, such as https. The default is http.',
  },
  linger: {
    ...SECONDS,
    help: 'Keep serving for this many seconds after callers were told of the shutdown. The default is up to 3.',
  },
  finish: {
    ...SECONDS,
    help: 'Then wait for up to this many seconds until the program has no connections. By default, a connection that is in use gets 30 s.',
  },
  stop_signal: {
    type: 'text',
    flag: 'stop-signal',
    expected: 'a signal such as SIGINT',
    accepts: (text) => parseSignal(String(text)) !== undefined,
    help: 'The signal that stops the program, such as SIGINT. By default, up sends SIGTERM, and run passes on the signal that it got.',
  },
  stop_grace_period: {
    ...TIME,
    flag: 'stop-grace-period',
    help: 'Kill the program if it still runs this long after its signal, such as 30s. The default is 10s, but run sets no limit after SIGTERM.',
  },
  upstream: {
    ...PROXY_FIELDS.upstream,
    help: 'A service that the program calls. For orders, it gets ORDERS_URL and ORDERS_ADDR. NAME=PORT fixes the port.',
  },
  proxy: {
    ...SWITCH,
    help: "Sets the program's proxy variables, so that it can call http://NAME.muster/.",
  },
  cacheFile: PROXY_FIELDS.cacheFile,
  trial: {
    type: 'text',
    expected: 'calls or health',
    accepts: (word) => word === 'calls' || word === 'health',
    help: 'What the trial of a configuration rests on. With calls, the default, a busy program needs Prometheus metrics or callers that report. With health, it needs neither.',
  },
} satisfies Fields;

export const SERVICE_FIELDS: Readonly<Record<string, ServiceField>> = {
  command: {
    type: 'list',
    expected: 'a command for the shell, or a list of its words',
    accepts: isCommand,
    help: 'The program. A server must listen on the port in the variable PORT.',
    flags: NO_FLAGS,
  },
  directory: { type: 'text', expected: 'a path', accepts: isText, help: 'The folder of the program.' },
  environment: {
    type: 'map',
    expected: 'names with values, or a list of NAME=VALUE',
    accepts: (all) => isMap(all) && areTexts(Object.values(all).filter((value) => value !== null)),
    help: `Variables for the program. \${cart.address}, .url, .host and .port lead to the service cart.`,
    flags: {
      env: {
        type: 'list',
        expected: 'NAME=VALUE',
        accepts: (texts) => (texts as string[]).every((text) => /^[^=]+=/.test(text)),
        help: `Sets a variable. '\${cart.address}' in its value makes cart an upstream, as do .url, .host and .port.`,
      },
    },
  },
  env_file: {
    type: 'list',
    flag: 'env-file',
    expected: 'paths, or entries with path, required and format',
    accepts: Array.isArray,
    help: 'Files with more variables.',
  },
  configs: {
    type: 'list',
    expected: 'a list of entries with source, target, check and reload',
    accepts: Array.isArray,
    help: 'The shared configurations that the program gets, as a file with a target, or else as variables.',
    flags: CONFIG_FIELDS,
  },
  replicas: {
    type: 'number',
    expected: 'a whole number from 0 to 99',
    accepts: (count) => typeof count === 'number' && /^\d\d?$/.test(`${count}`),
    help: 'The number of instances. The default is 1.',
    flags: NO_FLAGS,
  },
  job: {
    ...SWITCH,
    help: 'The program runs to its end, with the configuration that it began with. No change replaces it or waits for it.',
  },
  worker: {
    ...SWITCH,
    help: 'The program opens no port, and never runs twice: the old one ends before the new one starts.',
  },
  restart: oneOf(
    ['on-failure', 'always', 'unless-stopped', 'no'],
    'When a program is started again: on-failure, always or no. The default is on-failure under up, and no under run and for a job.',
  ),
  register: oneOf(['true', 'self', 'false'], 'With self, the program registers itself with the SDK.'),
  depends_on: {
    type: 'map',
    expected: 'a list of services, or services with their conditions',
    // `readDependencies` checks the value, because that needs the other services.
    accepts: () => true,
    help: 'The services that start before this one, and stop after it.',
    flags: NO_FLAGS,
  },
  healthcheck: {
    type: 'map',
    expected: "Compose's fields, such as test and interval",
    accepts: isMap,
    help: 'A command that exits with 0 while the program is ready, such as pg_isready.',
    flags: HEALTHCHECK_FLAGS,
  },
  start_period: {
    ...TIME,
    flag: 'start-period',
    expected: 'a time from 1s to 24h, such as 90s or 5m',
    accepts: (time) => isWithin(convertToMs(time as string), 1_000, DAY_MS),
    help: 'The time that a start may take, such as 5m. The default is a minute, or three times as long as the last start if that is more.',
  },
  update_order: {
    ...oneOf(['start-first', 'stop-first'], 'With stop-first, two copies never run side by side.'),
    flag: 'update-order',
  },
  name: {
    ...NAME_FIELDS.name,
    help: 'The name under which it registers. The default is its key.',
    flags: NO_FLAGS,
  },
  ...VARIABLE_FIELDS,
};

/** The checked values of `SERVICE_FIELDS`, which explains each. */
export type ServiceValues = Record<string, unknown> & {
  readonly command: CommandLine;
  readonly directory?: string;
  readonly environment?: Readonly<Record<string, string | null>>;
  readonly env_file?: readonly unknown[];
  readonly configs: readonly ConfigSpec[];
  readonly replicas?: number;
  readonly job?: boolean;
  readonly worker?: boolean;
  readonly restart?: 'on-failure' | 'always' | 'unless-stopped' | 'no';
  readonly register?: 'true' | 'self' | 'false';
  readonly healthcheck?: Readonly<Record<string, unknown>>;
  readonly start_period?: number | string;
  readonly update_order?: ServiceSpec['updateOrder'];
  readonly name?: string;
};

/** A number counts seconds, and a text has its unit. */
export function convertToMs(time: number | string | undefined): number | undefined {
  if (time === undefined) return undefined;
  return typeof time === 'number' ? time * 1000 : goDurationMs(String(time));
}
