/** Parses arguments by the rules of Go's flag package, and environment variables by etcd's. */

import { type Environment, nearest } from '@muster/base';
import { misused, parseValue, scanArguments } from '@muster/daemon/command-line';
import { StartRefused } from '@muster/process';
import { BadBoolean, parseBoolean } from '@muster/process/flag-values';
import { formatVariable, REGISTRATION_FIELDS } from '@muster/services';
import { badFile, readConfigFile, type Setting } from './config-file.ts';
import { toFlagText } from './file-values.ts';
import {
  FLAGS,
  type FlagName,
  FORMER_NAMES,
  type MemberFlag,
  type MemberFlagValues,
  toEnvName,
} from './flag-table.ts';
import { flagsRefused, helpText, PROGRAM } from './help.ts';
import { IGNORED, IGNORED_BOOLEANS, REFUSED } from './unsupported-flags.ts';

export { requireNode } from '@muster/daemon/runtime';
export { StartRefused };

export type ServerCommandLine = {
  readonly values: MemberFlagValues;
  /** The flags that were set explicitly, by an argument or a variable. */
  readonly given: ReadonlySet<FlagName>;
  /** The caller logs these once it has a logger. */
  readonly warnings: readonly string[];
};

/** The unparsed value of each flag that was given. */
type Source = ReadonlyMap<FlagName, string>;

/** `argv` excludes the program's name. Throws `StartRefused`. */
export function readCommandLine(argv: readonly string[], env: Environment): ServerCommandLine {
  const warnings: string[] = [];
  const texts = readArguments(argv, warnings);
  const file = texts.get('config-file') || env.ETCD_CONFIG_FILE;
  const asksForText = texts.has('help') || texts.has('version');
  if (file !== undefined && file !== '' && !asksForText) return readFile(file);
  const values: Record<string, unknown> = {};
  for (const [name, text] of texts) {
    values[name] = parseValue(FLAGS[name], text, (shown, error) =>
      error instanceof BadBoolean
        ? misused(`invalid boolean value "${text}" for -${name}: ${error.message}`)
        : misused(`invalid value "${shown}" for flag -${name}: ${error.message}`),
    );
  }
  for (const [variable, name] of listVariables()) {
    const text = env[variable];
    if (text === undefined || text === '' || name === 'version' || name === 'help') continue;
    if (Object.hasOwn(values, name)) {
      warnings.push(`environment variable ${variable} is shadowed by flag --${name}`);
    } else {
      values[name] = parseValue(FLAGS[name], text, (shown, { message }) =>
        flagsRefused(`invalid value "${shown}" for ${variable}: ${message}`),
      );
    }
  }
  checkVariables(env, warnings);
  return finished(values, warnings);
}

function finished(values: Record<string, unknown>, warnings: string[]): ServerCommandLine {
  const given = new Set(Object.keys(values) as FlagName[]);
  for (const [name, flag] of Object.entries<MemberFlag<unknown>>(FLAGS)) {
    if (!given.has(name as FlagName)) values[name] = flag.parse(flag.fallback);
  }
  return { values: values as MemberFlagValues, given, warnings };
}

/** With a configuration file, all other flags and variables are ignored, as in etcd. */
function readFile(path: string): ServerCommandLine {
  const file = readConfigFile(path);
  const warnings = [
    `Loading server configuration from ${JSON.stringify(path)}. Other configuration command line flags and environment variables will be ignored if provided.`,
    ...file.warnings,
  ];

  // Unlike its flags, etcd's file may say where to listen without saying what to advertise.
  const advertised = FLAGS['advertise-client-urls'];
  const values: Record<string, unknown> = { 'advertise-client-urls': advertised.parse(advertised.fallback) };
  for (const [written, setting] of file.settings) {
    const name = tableName(written);
    const where = `${path}: ${setting.key}`;
    if (name !== undefined) values[name] = parseSetting(path, name, setting);
    else if (Object.hasOwn(REFUSED, written)) throw refusedFor(where, REFUSED[written] as string);
    else if (Object.hasOwn(IGNORED, written))
      warnings.push(`${where} has no effect here: ${IGNORED[written]}`);
    else warnings.push(`${where} is not known${suggestion(written, '; did you mean ')}`);
  }
  return finished(values, warnings);
}

function parseSetting(path: string, name: FlagName, { key, scalars, isList }: Setting): unknown {
  if (!scalars) throw badFile(path, `${key} must be a text, a number, true or false, or a list of these`);

  const texts = scalars.map((scalar) => toFlagText(name, scalar));
  // A common name may have a comma in it.
  if (name.endsWith('-allowed-cn') && isList) return texts;
  return parseValue(FLAGS[name], texts.join(','), (shown, { message }) => {
    const problem = `invalid value ${JSON.stringify(shown)} for ${key}: ${message}`;
    return new StartRefused(`error verifying flags, ${path}: ${problem}`);
  });
}

/** Resolves a current or former flag name to the current one. */
function tableName(name: string): FlagName | undefined {
  if (Object.hasOwn(FLAGS, name)) return name as FlagName;
  return Object.hasOwn(FORMER_NAMES, name) ? FORMER_NAMES[name] : undefined;
}

/** Lists the variable of every flag. Former names come last, so that current names win. */
function listVariables(): readonly (readonly [string, FlagName])[] {
  return [
    ...Object.entries<MemberFlag<unknown>>(FLAGS).map(
      ([name, flag]) => [toEnvName(name, flag.own), name as FlagName] as const,
    ),
    ...Object.entries(FORMER_NAMES).map(([former, name]) => [toEnvName(former), name] as const),
  ];
}

/** The last of a repeated flag counts. */
function readArguments(argv: readonly string[], warnings: string[]): Source {
  const texts = new Map<FlagName, string>();
  for (const [name, text] of scanFlags(argv)) {
    if (tableName(name) !== undefined) texts.set(tableName(name) as FlagName, text);
    else if (Object.hasOwn(IGNORED, name))
      warnings.push(`flag --${name} has no effect here: ${IGNORED[name]}`);
    else throw refusedFor(`flag --${name}`, REFUSED[name] as string);
  }
  return texts;
}

/**
 * Yields the name and the text of each flag, and throws `StartRefused` at an unknown one. `extra` has the flags of a
 * program that embeds the member, and says whether each takes a value.
 */
export function* scanFlags(argv: readonly string[], extra: Readonly<Record<string, boolean>> = {}) {
  const names = [...Object.keys(extra), ...KNOWN_NAMES];
  for (const flag of scanArguments(argv, (name) => extra[name] === true || takesValue(name), flagsRefused)) {
    const [name] = flag;
    if (!names.includes(name))
      throw misused(`flag provided but not defined: -${name}`, suggestion(name, 'Did you mean --', names));
    yield flag;
  }
}

/** All flag names, including former, ignored and refused ones. */
const KNOWN_NAMES = [FLAGS, FORMER_NAMES, IGNORED, REFUSED].flatMap((table) => Object.keys(table));

function takesValue(name: string): boolean {
  const known = tableName(name);
  if (known !== undefined) return FLAGS[known].parse !== parseBoolean;
  return KNOWN_NAMES.includes(name) && !Object.hasOwn(IGNORED_BOOLEANS, name);
}

/** These variables have a member's prefix but are not flags, and cause no warning. */
const FOREIGN_VARIABLES: ReadonlySet<string> = new Set([
  'ETCD_CONFIG_FILE',
  'ETCD_UNSUPPORTED_ARCH',
  // Clients that run beside a member read these.
  'MUSTER_ENDPOINTS',
  'MUSTER_GUESSED_ENDPOINTS',
  'MUSTER_USER',
  'MUSTER_PASSWORD',
  'MUSTER_PASSWORD_FILE',
  'MUSTER_TOKEN',
  'MUSTER_TOKEN_FILE',
  'MUSTER_CACERT',
  'MUSTER_CERT',
  'MUSTER_KEY',
  ...Object.entries(REGISTRATION_FIELDS).map(([name, field]) => formatVariable(name, field)),
]);
/** The values of such variables are not logged. */
const SECRET = /PASSWORD|SECRET|TOKEN|KEY/;

/** Warns about unknown variables, as etcd does, and refuses those of unsupported flags. */
function checkVariables(env: Environment, warnings: string[]): void {
  const known = new Set(listVariables().map(([variable]) => variable));
  const refused = new Map(Object.entries(REFUSED).map(([name, why]) => [toEnvName(name), why]));
  const idle = new Map(Object.entries(IGNORED).map(([name, why]) => [toEnvName(name), why]));
  for (const [name, text] of Object.entries(env)) {
    if (!/^(ETCD|MUSTER)_/.test(name) || text === undefined || text === '') continue;
    if (known.has(name) || FOREIGN_VARIABLES.has(name)) continue;
    if (refused.has(name)) throw refusedFor(`environment variable ${name}`, refused.get(name) as string);
    if (idle.has(name)) warnings.push(`environment variable ${name} has no effect here: ${idle.get(name)}`);
    else warnings.push(`unrecognized environment variable ${name}=${SECRET.test(name) ? '…' : text}`);
  }
}

function refusedFor(what: string, why: string): StartRefused {
  return new StartRefused(`${what} is not supported: ${why}`);
}

function suggestion(name: string, opening: string, names = KNOWN_NAMES): string {
  const near = nearest(name, names);
  return near === undefined ? '' : `${opening}${near}?`;
}

/** Formats a refusal for standard error. */
export function refusalText(refusal: StartRefused, program = PROGRAM): string {
  const hint = refusal.hint === '' ? '' : `${refusal.hint}\n`;
  // Repeat the message after the usage, where it stays visible in a terminal.
  const rest = refusal.usage ? `${helpText(program)}\n${refusal.message}\n${hint}` : '';
  return `${refusal.message}\n${hint}${rest}`.replaceAll(PROGRAM, program);
}
