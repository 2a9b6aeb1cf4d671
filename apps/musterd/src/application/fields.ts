/** The fields of a service in `muster.yaml`, and how their texts become checked values. */
import { checkValue, type Field, isMap, NAME_FIELDS, parseFieldTexts } from '@muster/services';
import type { CommandLine } from '@muster/supervisor';
import { expand, type Scope } from '../supervisor/references.ts';
import { RUN_FIELDS } from '../supervisor/run-options.ts';
import { FIELD_ADVICE } from './compose-advice.ts';
import { checkEach, refuse, spellBoolean, suggest } from './mistakes.ts';

const isText = (value: unknown) => typeof value === 'string' && value.trim() !== '';
export const areTexts = (value: unknown): value is string[] =>
  Array.isArray(value) && value.every((item) => typeof item === 'string');
export const isCommand = (value: unknown): value is CommandLine =>
  isText(value) || (areTexts(value) && isText(value[0]));
const oneOf = (words: readonly unknown[], help: string): Field => {
  return {
    type: 'text',
    expected: `one of ${words.join(', ')}`,
    accepts: (word) => words.includes(word),
    help,
  };
};

/** The fields of a service. The file's JSON Schema is generated from this table. */
export const SERVICE_FIELDS: Readonly<Record<string, Field>> = {
  command: {
    type: 'list',
    expected: 'a command for the shell, or a list of its words',
    accepts: isCommand,
    help: 'The program. It must listen on the port in the variable PORT.',
  },
  directory: { type: 'text', expected: 'a path', accepts: isText, help: 'The folder of the program.' },
  environment: {
    type: 'map',
    expected: 'names with values, or a list of NAME=VALUE',
    accepts: (all) => isMap(all) && areTexts(Object.values(all).filter((value) => value !== null)),
    help: `Variables for the program. \${cart.address}, .url, .host and .port lead to the service cart.`,
  },
  env_file: {
    type: 'list',
    expected: 'paths, or entries with path, required and format',
    accepts: Array.isArray,
    help: 'Files with more variables.',
  },
  configs: {
    type: 'list',
    expected: 'a list of entries with source, target, check and reload',
    accepts: Array.isArray,
    help: 'The shared configurations that the program gets, as a file with a target, or else as variables.',
  },
  replicas: {
    type: 'number',
    expected: 'a whole number from 0 to 99',
    accepts: (count) => typeof count === 'number' && /^\d\d?$/.test(`${count}`),
    help: 'The number of instances. The default is 1.',
  },
  restart: oneOf(['on-failure', 'always', 'unless-stopped', 'no'], 'When a program is started again.'),
  register: oneOf(['true', 'self', 'false'], 'With self, the program registers itself with the SDK.'),
  depends_on: {
    type: 'map',
    expected: 'a list of services, or services with their conditions',
    // `readDependencies` checks the value, because that needs the other services.
    accepts: () => true,
    help: 'The services that start before this one, and stop after it.',
  },
  healthcheck: {
    type: 'map',
    expected: "Compose's fields, such as test and interval",
    accepts: isMap,
    help: 'A command that exits with 0 while the program is ready, such as pg_isready.',
  },
  update_order: oneOf(
    ['start-first', 'stop-first'],
    'With stop-first, a restart never runs two copies side by side.',
  ),
  name: { ...NAME_FIELDS.name, help: 'The name under which it registers. The default is its key.' },
  ...RUN_FIELDS,
};

/** The checked values of `SERVICE_FIELDS`, which explains each. Those of `RUN_FIELDS` are among them. */
export type ServiceValues = Record<string, unknown> & {
  readonly command: CommandLine;
  readonly directory?: string;
  readonly environment?: Readonly<Record<string, string | null>>;
  readonly env_file?: readonly unknown[];
  readonly configs?: readonly unknown[];
  readonly replicas?: number;
  readonly restart?: 'on-failure' | 'always' | 'unless-stopped' | 'no';
  readonly register?: 'true' | 'self' | 'false';
  readonly healthcheck?: Readonly<Record<string, unknown>>;
  readonly update_order?: 'start-first' | 'stop-first';
  readonly name?: string;
};

/** Throws for all unknown fields and bad values together. */
export function readValues(fields: unknown, scope: Scope): ServiceValues {
  if (!isMap(fields)) refuse('', 'expected the fields of a service, such as command');

  const values: Record<string, unknown> = {};
  const names = Object.keys(fields).filter((name) => !name.startsWith('x-'));
  checkEach([...new Set([...names, 'command'])], (name) => {
    if (!Object.hasOwn(fields, name)) refuse(name, 'expected the command that starts the program');

    const field = findField(name);
    const value = convertValue(name, field, fields[name], scope);
    const isHealthPath = name === 'health' && String(value).startsWith('/');
    if (!isHealthPath) checkValue(name, field, value);
    values[name] = value;
  });
  return values as ServiceValues;
}

function findField(name: string): Field {
  if (Object.hasOwn(SERVICE_FIELDS, name)) return SERVICE_FIELDS[name] as Field;
  const advice = FIELD_ADVICE.get(name) ?? suggest(name, Object.keys(SERVICE_FIELDS));
  refuse(name, `there is no such field: ${advice}`);
}

/** Converts a value as the flag of its field would. A text also stands for a list with that one item. */
function convertValue(name: string, field: Field, value: unknown, scope: Scope): unknown {
  // These are expanded for each instance, because they may name its port.
  if (name === 'command') return value;
  if (name === 'configs') return typeof value === 'string' ? [value] : value;
  if (name === 'environment') return convertEnvironment(value, scope);
  if (name === 'healthcheck') return isMap(value) ? convertHealthcheck(value, scope) : value;

  const expanded = mapTexts(value, (text) => expand(name, text, scope));
  if (typeof expanded === 'string') return parseFieldTexts(field, [spellWord(name, field, expanded)]);
  return field.type === 'check' && isMap(expanded) ? convertCheck(field, expanded) : expanded;
}

/** A switch, and a word of which there are only a few, may be written in any case. */
function spellWord(name: string, field: Field, text: string): string {
  if (name === 'register' || field.type === 'boolean') return spellBoolean(text.toLowerCase());
  return ['restart', 'update_order', 'scheme', 'trial'].includes(name) ? text.toLowerCase() : text;
}

/** A name without a value gets `null`. The mistakes are told here, because `checkValue` would show the values. */
function convertEnvironment(value: unknown, scope: Scope): unknown {
  if (areTexts(value)) return Object.fromEntries(value.map((item) => splitPair(item, scope)));

  const field = findField('environment');
  if (!field.accepts(value)) refuse('environment', `expected ${field.expected}`);
  return value;
}

/** Splits `NAME=VALUE`. In this form, Compose expands the name too. */
function splitPair(item: string, scope: Scope): [string, string | null] {
  const [written = '', text = null] = item.split(/=(.*)/s);
  const name = expand('environment', written, scope);
  if (!/^[^=]+$/.test(name))
    refuse('environment', 'expected each item to begin with the name of one variable');
  return [name, text];
}

function convertHealthcheck({ test, ...others }: Record<string, unknown>, scope: Scope): unknown {
  const expanded = mapTexts(others, (text) => expand('healthcheck', text, scope));
  return Object.assign({ test }, expanded);
}

/** The members of a check may be numbers and booleans, but its headers stay texts. */
function convertCheck(field: Field, { headers, ...others }: Record<string, unknown>): unknown {
  const converted = mapTexts(others, (text) =>
    parseFieldTexts({ ...field, type: 'number' }, [spellBoolean(text)]),
  );
  return Object.assign({}, converted, headers && { headers });
}

/** Converts each text in a value, at any depth. */
function mapTexts(value: unknown, convert: (text: string) => unknown): unknown {
  if (value === null) return convert('');
  if (Array.isArray(value)) return value.map((item) => mapTexts(item, convert));
  if (!isMap(value)) return typeof value === 'string' ? convert(value) : value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, mapTexts(item, convert)]));
}
