/** Reads `muster.yaml`. docs/reference/application.md describes the file. */
import { readFileSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parseEnv } from 'node:util';
import { nearest, orElse } from '@muster/base';
import { Failure } from '@muster/cli/command-line';
import { checkValue, type Field, FieldError, isMap, NAME_FIELDS, parseFieldTexts } from '@muster/contract';
import { isMap as isMapNode, LineCounter, parseDocument, type Scalar } from 'yaml';
import { escapeDollars, expand } from '../supervisor/references.ts';
import { RUN_FIELDS, type RunOptions, resolveOptions } from '../supervisor/run-options.ts';

const isText = (value: unknown) => typeof value === 'string' && value.trim() !== '';
const areTexts = (value: unknown) => Array.isArray(value) && value.every((item) => typeof item === 'string');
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
    accepts: (command) => isText(command) || (areTexts(command) && isText((command as string[])[0])),
    help: 'The program. It must listen on the port in the variable PORT.',
  },
  directory: { type: 'text', expected: 'a path', accepts: isText, help: 'The folder of the program.' },
  environment: {
    type: 'map',
    expected: 'names with values, or a list of NAME=VALUE',
    accepts: (all) => isMap(all) && areTexts(Object.values(all)),
    help: `Variables for the program. \${cart.address}, .url, .host and .port lead to the service cart.`,
  },
  env_file: { type: 'list', expected: 'paths', accepts: areTexts, help: 'Files with more variables.' },
  replicas: {
    type: 'number',
    expected: 'a whole number from 0 to 99',
    accepts: (count) => typeof count === 'number' && /^\d\d?$/.test(`${count}`),
    help: 'The number of instances. The default is 1.',
  },
  restart: oneOf(['on-failure', 'always', 'unless-stopped', 'no'], 'When a program is started again.'),
  register: oneOf(['true', 'self', 'false'], 'With self, the program registers itself with the SDK.'),
  name: { ...NAME_FIELDS.name, help: 'The name under which it registers. The default is its key.' },
  ...RUN_FIELDS,
};

/** Compose's words for which the file has another word, or none. */
const ADVICE = new Map([
  ['working_dir', 'did you mean directory?'],
  ['healthcheck', 'did you mean check, or health with a path?'],
  ['depends_on', 'leave it out, because a call waits for a service that is starting'],
  ['env', 'did you mean environment?'],
]);
/** A service with any of these variables has a login of its own, and inherits none of them. */
export const LOGIN_VARIABLE = /^MUSTER_(USER|CERT|KEY|(PASSWORD|TOKEN)(_FILE)?)$/;

/** One entry under `services`. `env` is the environment in which `musterd run` would run it. */
export type Entry = RunOptions & { key: string; replicas: number; restart: string; env: NodeJS.ProcessEnv };

/** A file, the environment of `up`, and the lane that replaces those in the file. */
export type Source = {
  readonly file: string;
  readonly env: NodeJS.ProcessEnv;
  readonly lane?: string | undefined;
};

export const speaksHttp = ({ scheme }: Entry): boolean => /^(https?|wss?|h2c|grpcs?)$/.test(scheme);

function suggest(word: string, words: readonly string[]): string {
  const near = nearest(word, words);
  return near ? `did you mean ${near}?` : `expected one of ${words.join(', ')}`;
}

/** Throws a `FieldError` whose message is not about an expected value. */
function refuse(field: string, text: string): never {
  throw Object.assign(new FieldError(field, ''), { message: `${field}: ${text}` });
}

/** Returns the entries with these keys, or else all. Throws a `Failure` that has a line for each entry with a mistake. */
export function readApplication(source: Source, keys: readonly string[]): Entry[] {
  const { top, locate } = parseFile(source.file);
  const services = isMap(top.services) ? top.services : {};
  const names = Object.entries(services).map(([key, fields]) => String(Object(fields).name ?? key));
  const [entries, problems]: [Entry[], string[]] = [[], []];
  const note = (path: string[], text: string) => problems.push(`${locate(path)}: ${path.join('.')}: ${text}`);
  for (const word of Object.keys(top).filter((word) => !/^(services$|x-)/.test(word)))
    note([word], `there is no such section: ${suggest(word, ['services'])}`);
  if (names.length === 0) note(['services'], 'expected a name and a command for each service');
  for (const key of Object.keys(services).filter((key) => keys.length === 0 || keys.includes(key)))
    try {
      const entry = readEntry(key, services[key], source);
      checkEntry(entry, entries, names);
      entries.push(entry);
    } catch (error) {
      if (!(error instanceof FieldError)) throw error;
      const { field, message } = error;
      note(['services', key, ...field.split('.').filter(Boolean)], message.slice(field.length + 2));
    }
  for (const key of keys.filter((key) => names.length > 0 && !Object.hasOwn(services, key)))
    problems.push(`${source.file} has no service ${key}: ${suggest(key, Object.keys(services))}`);
  if (problems.length > 0) throw new Failure(problems.join('\n'), 2);
  return entries;
}

function parseFile(file: string) {
  const text = orElse(() => readFileSync(file, 'utf8'), undefined);
  if (text === undefined) throw new Failure(`cannot read ${file}: \`musterd help up\` shows such a file`, 2);
  // The failsafe schema leaves each scalar a text, so that the version 1.10 does not become 1.1.
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { schema: 'failsafe', merge: true, lineCounter, prettyErrors: false });
  /** Names the line of the last key on a path that the document has. */
  const locate = (path: readonly string[], offset = 0) => {
    let node: unknown = document.contents;
    for (const key of path) {
      const pair = isMapNode(node) ? node.items.find((item) => String(item.key) === key) : undefined;
      [node, offset] = [pair?.value, (pair?.key as Scalar | undefined)?.range?.[0] ?? offset];
    }
    return `${file}:${lineCounter.linePos(offset).line}`;
  };
  const [error] = document.errors;
  if (error) throw new Failure(`${locate([], error.pos[0])}: ${error.message}`, 2);
  try {
    return { top: Object(document.toJS()) as Record<string, unknown>, locate };
  } catch (cause) {
    throw new Failure(`${file}: ${(cause as Error).message}`, 2);
  }
}

/** Converts each text in a value, at any depth. */
function mapTexts(value: unknown, convert: (text: string) => unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => mapTexts(item, convert));
  if (!isMap(value)) return typeof value === 'string' ? convert(value) : value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, mapTexts(item, convert)]));
}

/** Converts a value as the flag of its field would. A text also stands for a list with that one item. */
function convertValue(name: string, field: Field, value: unknown, env: NodeJS.ProcessEnv): unknown {
  const toPair = (item: string) => (/=/.test(item) ? item : `${item}=\${${item}}`).split(/=(.*)/s);
  if (name === 'environment' && areTexts(value)) return Object.fromEntries((value as string[]).map(toPair));
  if (name === 'command' || name === 'environment') return value;
  const expanded = mapTexts(value, (text) => expand(name, text, { env }));
  if (typeof expanded === 'string') return parseFieldTexts(field, [expanded]);
  if (field.type !== 'check' || !isMap(expanded)) return expanded;
  const { headers, ...others } = expanded;
  const converted = mapTexts(others, (text) => parseFieldTexts({ ...field, type: 'number' }, [text]));
  return Object.assign({}, converted, headers && { headers });
}

function readValues(fields: unknown, env: NodeJS.ProcessEnv) {
  if (!isMap(fields)) refuse('', 'expected the fields of a service, such as command');
  const values: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(fields).filter(([name]) => !name.startsWith('x-'))) {
    if (!Object.hasOwn(SERVICE_FIELDS, name))
      refuse(
        name,
        `there is no such field: ${ADVICE.get(name) ?? suggest(name, Object.keys(SERVICE_FIELDS))}`,
      );
    const field = SERVICE_FIELDS[name] as Field;
    values[name] = convertValue(name, field, value, env);
    if (name !== 'health' || !String(values.health).startsWith('/')) checkValue(name, field, values[name]);
  }
  if (values.command === undefined) refuse('command', 'expected the command that starts the program');
  return values as Omit<Partial<Entry>, 'register'> & { env_file?: string[]; register?: string };
}

function readEntry(key: string, fields: unknown, source: Source): Entry {
  checkValue('', NAME_FIELDS.name, key);
  const {
    name = key,
    command = '',
    replicas = 1,
    restart = 'on-failure',
    ...values
  } = readValues(fields, source.env);
  const { directory: path = '.', environment: own, env_file: files = [], register, ...given } = values;
  const directory = resolve(dirname(source.file), path);
  if (!orElse(() => statSync(directory).isDirectory(), false))
    refuse('directory', `there is no folder ${directory}`);
  const environment = Object.assign({}, ...files.map((file) => readEnvFile(source.file, file)), own);
  const hasLogin = Object.keys(environment).some((variable) => LOGIN_VARIABLE.test(variable));
  const env = { ...source.env };
  for (const variable in env) if (hasLogin && LOGIN_VARIABLE.test(variable)) delete env[variable];
  // The variables of Muster describe the instance and its login, as they do under `musterd run`.
  for (const variable of Object.keys(environment).filter((variable) => variable.startsWith('MUSTER_'))) {
    const value = expand(`environment.${variable}`, environment[variable], source);
    env[variable] = value && /(_FILE|CERT|KEY)$/.test(variable) ? resolve(directory, value) : value;
    environment[variable] = escapeDollars(env[variable]);
  }
  const listenPort = /^\d+$/.test(environment.PORT) && { listenPort: Number(environment.PORT) };
  const how = register === 'self' ? register : register !== 'false';
  const declared = { name, command, directory, environment, register: how } as const;
  const all = { ...listenPort, ...given, ...(source.lane && { lane: source.lane }) };
  return { ...resolveOptions(declared, all, env), key, replicas, restart, env };
}

/** Checks an entry against the entries before it, and against the `names` of all services in the file. */
function checkEntry(entry: Entry, earlier: readonly Entry[], names: readonly string[]): void {
  const { port, id, replicas, upstreams, listed, environment } = entry;
  if ((port || id) && replicas > 1) refuse('replicas', `instances cannot share one ${port ? 'port' : 'id'}`);
  for (const other of earlier)
    if (port && other.port === port) refuse('port', `${other.key} has port ${port} too`);
  const { service } = upstreams.slice(listed.length).find(({ service }) => !names.includes(service)) ?? {};
  if (service === undefined) return;
  const variable = Object.keys(environment).find((name) => environment[name]?.includes(`{${service}.`));
  const problem = `the file has no service ${service}: ${suggest(service, names)} (If it runs elsewhere, list it under upstream.)`;
  refuse(variable ? `environment.${variable}` : 'command', problem);
}

/** The values of such a file are not expanded. */
function readEnvFile(beside: string, path: string): unknown {
  const text = orElse(() => readFileSync(resolve(dirname(beside), path), 'utf8'), undefined);
  return mapTexts(parseEnv(text ?? refuse('env_file', `cannot read ${path}`)), escapeDollars);
}
