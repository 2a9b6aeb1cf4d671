/** Spells `SERVICE_FIELDS` as the command line of `musterd run` and `musterd init service`. */
import {
  CommandFailure,
  createFieldFlags,
  type Flags,
  groupFlags,
  readFieldFlags,
} from '@muster/cli/command-line';
import { FieldError, type Fields } from '@muster/services';
import type { ServiceSpec } from '@muster/supervisor';
import type { Invocation } from '../process/command.ts';
import { ORIGIN_FIELDS } from '../proxy/options.ts';
import { CONFIG_FIELDS, readConfigFlags } from '../supervisor/config-options.ts';
import { createScope } from '../supervisor/references.ts';
import { SERVICE_FIELDS, type ServiceValues, VARIABLE_FIELDS } from './fields.ts';
import { HEALTHCHECK_FLAGS, readHealthcheckFlags } from './healthcheck.ts';
import { declareService } from './service.ts';

export const SERVICE_USAGE = 'NAME [FLAGS] -- COMMAND ...';

const ENTRIES = Object.entries(SERVICE_FIELDS);
/** The fields that have exactly one flag. */
const PLAIN_FIELDS: Fields = Object.fromEntries(ENTRIES.filter(([, { flags }]) => !flags));
/** The flags that spell the other fields. */
const MEMBER_FLAGS: Fields = Object.assign({}, ...ENTRIES.map(([, { flags }]) => flags));

export const SERVICE_FLAGS = groupFlags(
  {
    ...createFieldFlags({ ...PLAIN_FIELDS, ...MEMBER_FLAGS, ...ORIGIN_FIELDS }, { hasVariables: false }),
    ...createFieldFlags(VARIABLE_FIELDS),
  } as Flags,
  {
    'Usual flags': ['port', 'health', 'version', 'zone', 'namespace'],
    'The program': ['job', 'worker', 'register', 'directory', 'env', 'env-file', 'restart', 'update-order'],
    'Calling other services': ['upstream', 'proxy', 'allowed-origins', 'cache-file'],
    'Shared configuration': ['config', 'config-check', 'config-reload', 'trial'],
    'Where callers reach the program': ['address', 'url', 'listen-port', 'scheme'],
    'Which calls it gets': ['tag', 'meta', 'weight', 'warmup', 'lane'],
    'Start and health': ['start-period', 'check', ...Object.keys(createFieldFlags(HEALTHCHECK_FLAGS)), 'ttl'],
    Shutdown: ['linger', 'finish', 'stop-signal', 'stop-grace-period'],
  },
);

/** `call` is the command, such as `musterd run`. Throws a `CommandFailure` or a `FieldError` for a mistake. */
export function parseService(
  call: string,
  { args: [name = '', ...words], dashAt, flags }: Invocation,
): ServiceSpec {
  if (dashAt !== 1 || words.length === 0 || words[0]?.startsWith('-'))
    throw new CommandFailure(`expected the name of a service and a command: ${call} ${SERVICE_USAGE}`, 2);

  const { env } = process;
  const warn = (text: string) => void process.stderr.write(`musterd: ${text}\n`);
  const project = { graph: new Map(), awaited: new Map(), dotEnv: new Map(), scope: createScope(env) };
  try {
    return declareService(name, readValues(words, flags), { env, warn }, project).spec;
  } catch (error) {
    throw error instanceof FieldError ? nameFlag(error) : error;
  }
}

function readValues(words: readonly string[], flags: Invocation['flags']): ServiceValues {
  const path = (flags.health as string[] | undefined)?.find((text) => text.startsWith('/'));
  const values = readFieldFlags(PLAIN_FIELDS, path ? { ...flags, health: undefined } : flags);
  const { env: pairs = [] } = readFieldFlags(MEMBER_FLAGS, flags);
  const healthcheck = readHealthcheckFlags(readFieldFlags(HEALTHCHECK_FLAGS, flags));
  const configs = readConfigFlags(readFieldFlags(CONFIG_FIELDS, flags));

  const hasFiles = configs.some(({ target }) => target);
  const expanded = hasFiles ? 'PORT|MUSTER_CONFIG_DIR|MUSTER_CONFIG_FILE' : 'PORT';
  return {
    ...values,
    ...(path && { health: path }),
    ...(healthcheck && { healthcheck }),
    command: words.map((word) => escapeAllBut(expanded, word)),
    environment: Object.fromEntries((pairs as string[]).map((pair) => pair.split(/=(.*)/s))),
    configs,
  };
}

/** On a command line only the variables that `names` matches are expanded. An argument with spaces is taken to be a script that expands them itself. */
function escapeAllBut(names: string, word: string): string {
  const isScript = /\s/.test(word);
  return word.replace(isScript ? /\$/g : new RegExp(`\\$(?!(${names})\\b|\\{(${names})\\})`, 'g'), '$$$$');
}

/** A bad field of a registration keeps its name, because it gets the same sentence in REST and in the SDK. */
function nameFlag(error: FieldError): Error {
  const [name = '', ...members] = error.field.split('.');
  const field = Object.hasOwn(SERVICE_FIELDS, name) ? SERVICE_FIELDS[name] : undefined;
  const [main] = Object.keys(field ? createFieldFlags(field.flags ?? { [name]: field }) : {});
  if (main === undefined || name in VARIABLE_FIELDS) return error;

  const own = HEALTHCHECK_FLAGS[members[0] ?? '']?.flag;
  const subject = name === 'environment' ? [main, ...members].join(' ') : (own ?? main);
  return new CommandFailure(`--${subject}${error.message.slice(error.field.length)}`, 2);
}
