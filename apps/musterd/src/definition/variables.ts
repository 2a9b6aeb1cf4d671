/** Gathers variables from `.env`, `env_file` and `environment`, with the precedence that they have in Compose. */
import { existsSync, statSync } from 'node:fs';
import { orElse } from '@muster/base';
import { CommandFailure } from '@muster/cli/command-line';
import { parseEnvFile, parseRawEnvFile } from '@muster/configs/values';
import { readTextFile, SourceText } from '@muster/files';
import { FieldError, isMap } from '@muster/services';
import {
  createScope,
  escapeDollars,
  interpolate,
  PORT_PLACEHOLDER,
  type Template,
  type VariableScope,
} from '../supervisor/references.ts';
import type { ServiceValues } from './fields.ts';
import { checkMembers, parseBoolean, refuse } from './mistakes.ts';
import { type DeclarationSite, resolvePath } from './origin.ts';

export const ENV_FILE_MEMBERS = ['path', 'required', 'format'];

/** No system starts a program with more in its variables. Without a bound, each line could double the one before. */
const ADDED_CHARS_MAX = 4 * 1024 * 1024;

export type Variable = {
  /** The value, whose placeholders are expanded for each instance. */
  readonly text: string;
  /** The env file and the line that set it, as in `.env:3`. An entry of `environment` has none. */
  readonly place?: string;
};
export type Variables = ReadonlyMap<string, Variable>;

type EnvFile = {
  /** The path, which starts at the folder of `muster.yaml`. */
  readonly path: string;
  /** Whether it is a mistake that the file does not exist. */
  readonly isRequired?: boolean;
  /** Whether quotes and dollar signs are ordinary characters. */
  readonly isRaw?: boolean;
};

/** Reads the `.env` beside `muster.yaml`, if there is one. Throws a `CommandFailure` for its first mistake. */
export function readDotEnv(source: DeclarationSite): Variables {
  // A folder of that name is usually a virtual environment of Python.
  const isFolder = orElse(() => statSync(resolvePath(source, '.env')).isDirectory(), false);
  if (isFolder) return new Map();

  try {
    return loadEnvFiles([{ path: '.env' }], createScope(source.env), source);
  } catch (error) {
    throw error instanceof FieldError
      ? new CommandFailure(error.message.slice(`${error.field}: `.length), 2)
      : error;
  }
}

/** Returns the variables that a service sets. `project` has those of `up` and of `.env`. Throws a `FieldError`. */
export function readServiceVariables(
  values: ServiceValues,
  project: VariableScope,
  source: DeclarationSite,
): Variables {
  const entries = new Map(Object.entries(values.environment ?? {}));
  const inherit = (name: string) => (name === 'PORT' ? PORT_PLACEHOLDER : project.lookUp(name));
  const lookUpEntry = (name: string) => {
    const text = entries.get(name) ?? undefined;
    return text && interpolate(`environment.${name}`, text, { lookUp: inherit });
  };

  const files = (values.env_file ?? []).map(readEnvFileEntry);
  const variables = loadEnvFiles(files, { lookUp: (name) => inherit(name) ?? lookUpEntry(name) }, source);

  for (const [name, written] of entries) {
    const text = written ?? inherit(name);
    if (text === undefined) variables.delete(name);
    else variables.set(name, { text });
  }
  return variables;
}

export function listTexts(variables: Variables): Record<string, string> {
  return Object.fromEntries([...variables].map(([name, { text }]) => [name, text]));
}

/** Works like `listTexts`, for those of the `names` that are variables. */
export function selectTexts(variables: Variables, names: Iterable<string>): Record<string, string> {
  const entries = [...names].map((name) => [name, variables.get(name)?.text]);
  return Object.fromEntries(entries.filter(([, text]) => text !== undefined));
}

/** Throws a `FieldError` that says where the variable was set. */
export function refuseVariable(name: string, { place }: Variable, problem: string): never {
  if (place) refuse('env_file', `${place}: ${name}: ${problem}`);
  refuse(`environment.${name}`, problem);
}

function readEnvFileEntry(entry: unknown): EnvFile {
  const members = isMap(entry) ? entry : { path: entry };
  checkMembers('env_file', members, ENV_FILE_MEMBERS);

  const { path, required = 'true', format } = members as Record<string, unknown>;
  if (typeof path !== 'string') refuse('env_file', 'expected a path in each entry');
  if (format && format !== 'raw') refuse('env_file.format', `expected raw or no format, got ${format}`);
  return { path, isRequired: parseBoolean('env_file.required', required), isRaw: format === 'raw' };
}

/** A later line replaces an earlier one. A placeholder takes its value from the `outer` scope, or else from an earlier line. */
function loadEnvFiles(
  files: readonly EnvFile[],
  outer: VariableScope,
  source: DeclarationSite,
): Map<string, Variable> {
  const variables = new Map<string, Variable>();
  let addedChars = 0;
  const lookUpAt = (place: string) => (name: string) => {
    const earlier = variables.get(name)?.text;
    const value = name === 'PORT' ? (earlier ?? PORT_PLACEHOLDER) : (outer.lookUp(name) ?? earlier);
    addedChars += value?.length ?? 0;
    if (addedChars > ADDED_CHARS_MAX)
      refuse('env_file', `${place}: the placeholders up to here add more than 4 MiB`);
    return value;
  };

  for (const file of files) {
    for (const { name, text, line } of readAssignments(file, source)) {
      const place = `${file.path}:${line}`;
      const lookUp = lookUpAt(place);
      const value =
        text === undefined ? lookUp(name) : interpolateLine(`${place}: ${name}`, text, lookUp, source);
      if (value !== undefined) variables.set(name, { text: value, place });
    }
  }
  return variables;
}

function readAssignments({ path, isRequired, isRaw }: EnvFile, source: DeclarationSite) {
  const absolute = resolvePath(source, path);
  if (!isRequired && !existsSync(absolute)) return [];

  const content = readEnvText(absolute, path).replace(/\r\n?/g, '\n');
  const lines = new SourceText(content);
  const fail = (line: number, problem: string) =>
    refuse('env_file', `${path}:${line}: ${lines.describeLine(line, problem).problem}`);
  return (isRaw ? parseRawEnvFile : parseEnvFile)(content, fail, escapeDollars);
}

function readEnvText(absolute: string, path: string): string {
  try {
    return readTextFile(absolute, path);
  } catch (error) {
    refuse('env_file', (error as Error).message);
  }
}

function interpolateLine(
  where: string,
  text: string,
  lookUp: VariableScope['lookUp'],
  { warn }: DeclarationSite,
): Template {
  if (text.includes('\0')) refuse('env_file', `${where}: a variable cannot hold the character NUL`);

  const onUnset = (placeholder: string) => {
    // What follows a dollar sign without braces may be the rest of a password.
    const variable = placeholder.startsWith('${') ? placeholder : 'the variable after a $';
    warn?.(
      `${where}: ${variable} is not set, and counts as empty. Single quotes keep a dollar sign as it is.`,
    );
  };

  try {
    return interpolate(where, text, { lookUp, onUnset });
  } catch (error) {
    if (error instanceof FieldError && error.field === where) refuse('env_file', error.message);
    throw error;
  }
}
