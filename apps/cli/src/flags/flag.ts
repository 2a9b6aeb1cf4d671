import { BadValue, parseBoolean, parseNames } from '@muster/process/flag-values';
import { type GoDuration, parseDuration } from './duration.ts';
import { parseDecimal } from './numbers.ts';

/** A flag's definition. `fallback` is its default value. */
export type Flag<T = unknown> = {
  readonly kind: 'bool' | 'string' | 'int' | 'duration' | 'strings';
  readonly fallback: T;
  readonly help: string;
  readonly short?: string;
  /** The heading under which the help lists it. */
  readonly section?: string;
  /** Stands for the value in the help, if the last word of the flag's name does not. */
  readonly placeholder?: string;
  /** Shell completion offers file names. */
  readonly file?: boolean;
  readonly choices?: readonly string[];
  parse(text: string): T;
};

export type Flags = Readonly<Record<string, Flag>>;
export type FlagValues<F extends Flags> = { readonly [K in keyof F]: F[K] extends Flag<infer T> ? T : never };

type Extra = Pick<Flag, 'short' | 'placeholder' | 'file' | 'choices'>;

/** Orders flags for the help, under these headings. A flag that no section names comes last. */
export function groupFlags<F extends Flags>(
  flags: F,
  sections: Readonly<Record<string, readonly (keyof F)[]>>,
): F {
  const grouped: Record<PropertyKey, unknown> = {};
  for (const [section, names] of Object.entries({ ...sections, 'Other flags': Object.keys(flags) }))
    for (const name of names) grouped[name] ??= { section, ...flags[name] };
  return grouped as F;
}

export function bool(help: string, fallback = false, extra: Extra = {}): Flag<boolean> {
  const parse = (text: string) => {
    try {
      return parseBoolean(text);
    } catch {
      throw new BadValue(`strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`);
    }
  };
  return { kind: 'bool', fallback, help, ...extra, parse };
}

export function string(help: string, fallback = '', extra: Extra = {}): Flag<string> {
  return { kind: 'string', fallback, help, ...extra, parse: (text) => text };
}

export const filePath = (help: string): Flag<string> => string(help, '', { file: true });

/** A decimal number that is a safe integer. */
export function int(help: string, fallback = 0): Flag<number> {
  return {
    kind: 'int',
    fallback,
    help,
    parse: (text) => parseDecimal(text, (reason) => new BadValue(reason)),
  };
}

export function duration(help: string, fallback: string): Flag<GoDuration> {
  const parse = (text: string) => {
    const value = parseDuration(text);
    if (value === undefined) throw new BadValue(`time: invalid duration ${JSON.stringify(text)}`);
    return value;
  };
  return { kind: 'duration', fallback: parse(fallback), help, parse };
}

/** A comma-separated list. Empty items are ignored. */
export function strings(help: string, fallback: readonly string[] = []): Flag<readonly string[]> {
  return { kind: 'strings', fallback, help, parse: parseNames };
}
