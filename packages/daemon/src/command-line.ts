/** Reads a table of flags from arguments, by the rules of Go's flag package, and from the environment. */
import { StartRefused } from '@muster/process';
import { BadValue, type Parser } from '@muster/process/flag-values';
import type { HelpRow } from '@muster/process/help';

/** `fallback` is the default, written as a user would type it. */
export type ServerFlag<T = unknown> = {
  readonly parse: Parser<T>;
  readonly fallback: string;
  readonly help: string;
};

export type ParsedFlags<Table> = {
  readonly [K in keyof Table]: Table[K] extends ServerFlag<infer T> ? T : never;
};

export const flag = <T>(parse: Parser<T>, fallback: string, help: string): ServerFlag<T> => ({
  parse,
  fallback,
  help,
});

/** A mistake on the command line ends the program with status 2, as in Go. */
export function misused(message: string, hint = ''): StartRefused {
  return new StartRefused(message, { exitCode: 2, usage: true, hint });
}

/** The last of a repeated flag counts, as in Go. These flags add up, because a dropped value would go unnoticed. */
const ADDITIVE_FLAGS = ['event-webhook'];

/**
 * Yields the name and the text of each flag. Go stops at the first argument that is not a flag; etcd refuses it, and so
 * this throws the error of `notAFlag`.
 */
export function* scanArguments(
  argv: readonly string[],
  takesValue: (name: string) => boolean,
  notAFlag: (message: string) => Error,
): Generator<[name: string, text: string]> {
  const sums = new Map(ADDITIVE_FLAGS.map((name): [string, string[]] => [name, []]));
  for (let i = 0; i < argv.length; i++) {
    const argument = argv[i] as string;
    if (argument === '--' || !argument.startsWith('-') || argument === '-') {
      const extra = argument === '--' ? argv[i + 1] : argument;
      if (extra === undefined) return;
      throw notAFlag(`'${extra}' is not a valid flag`);
    }
    const [, name, given] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(argument) ?? [];
    if (name === undefined) throw misused(`bad flag syntax: ${argument}`);
    const text = given ?? (takesValue(name) ? argv[++i] : 'true');
    // Go would take the next flag for the value. An empty shell variable could then switch off a check without a word.
    if (text === undefined || (given === undefined && text.startsWith('--')))
      throw misused(
        `flag needs an argument: -${name}`,
        text && `If ${text.split('=')[0]} is its value, join them with =.`,
      );
    sums.get(name)?.push(text);
    yield name === 'h' ? ['help', 'true'] : [name, sums.get(name)?.join(',') ?? text];
  }
}

/**
 * Parses a flag's value. `refusal` words the error, which differs for flags, variables and files. It gets the text
 * without the credentials of a URL, because a rejected value is printed and logged.
 */
export function parseValue(
  { parse }: ServerFlag,
  text: string,
  refusal: (shown: string, error: BadValue) => Error,
): unknown {
  try {
    return parse(text);
  } catch (error) {
    throw error instanceof BadValue ? refusal(text.replace(/.*@/s, '…@'), error) : error;
  }
}

/** Lists groups of flags for the help, each flag with its default as in etcd's help. `annotate` adds to a flag's text. */
export function listFlags<F extends ServerFlag>(
  groups: Readonly<Record<string, Readonly<Record<string, F>>>>,
  annotate: (name: string, flag: F) => string = () => '',
): HelpRow[] {
  return Object.entries(groups).flatMap(([section, flags]) =>
    Object.entries(flags).map(([name, flag]) => ({
      section,
      label: flag.fallback === '' ? `--${name} VALUE` : `--${name} '${flag.fallback}'`,
      text: flag.help + annotate(name, flag),
    })),
  );
}

/** The environment variable of a flag, such as `ETCD_DATA_DIR`. */
export const toVariableName = (prefix: string, name: string): string =>
  `${prefix}_${name.toUpperCase().replaceAll('-', '_')}`;
