/** What an entry of `configs` may say, in `muster.yaml` and in the flags of `musterd run`. */
import { posix } from 'node:path';
import { CommandFailure } from '@muster/cli/command-line';
import { isConfigName } from '@muster/contract';
import { FieldError, type Fields } from '@muster/services';
import type { CommandLine, ConfigSpec } from '@muster/supervisor';
import { escapeDollars } from './references.ts';
import { parseSignal } from './signals.ts';

/** A server merges no more names for one reader. */
const NAMES_MAX = 16;
/** Most file systems allow no longer name. */
const FILE_NAME_BYTES_MAX = 255;

/** An entry whose members have the right types, and may still have wrong values. */
export type WrittenConfig = Omit<ConfigSpec, 'reload'> & { readonly reload: CommandLine | undefined };

const TEXTS = { type: 'list', expected: 'a text', accepts: () => true } as const;

/** The flags that spell `configs`. */
export const CONFIG_FIELDS = {
  config: {
    ...TEXTS,
    help: 'NAME[,NAME][=FILE]. The program gets this configuration as FILE in $MUSTER_CONFIG_DIR, or else as variables. The later name wins.',
  },
  configCheck: {
    ...TEXTS,
    flag: 'config-check',
    help: 'A command for the shell that exits with 0 if the program can use the new file in $MUSTER_CONFIG_FILE, or the new variables.',
  },
  configReload: {
    ...TEXTS,
    flag: 'config-reload',
    help: 'A signal such as SIGHUP, or a command, after which the program reads its file again. Without it, a change replaces the program.',
  },
} satisfies Fields;

type ConfigFlags = { readonly [Name in keyof typeof CONFIG_FIELDS]?: readonly string[] };

/** Throws a `CommandFailure` for a mistake. */
export function readConfigFlags({ config = [], configCheck, configReload }: ConfigFlags): ConfigSpec[] {
  const entries = config.map((text) => {
    const [names = '', target] = text.split(/=(.*)/s);
    return { source: names.split(','), target };
  });

  const files = entries.filter(({ target }) => target !== undefined);
  const checks = shareOut('config-check', configCheck, files.length > 0 ? files : entries.slice(0, 1));
  const reloads = shareOut('config-reload', configReload, files);
  const written = entries.map((entry) => ({
    ...entry,
    check: checks.get(entry),
    reload: reloads.get(entry),
  }));

  try {
    return checkConfigs(written);
  } catch (error) {
    if (!(error instanceof FieldError)) throw error;
    throw new CommandFailure(
      `--config${error.field.endsWith('reload') ? '-reload' : ''}: expected ${error.expected}`,
      2,
    );
  }
}

/** A flag that is given once holds for all entries. Otherwise each entry has its own, and an empty text stands for none. */
function shareOut<T>(flag: string, texts: readonly string[] = [], entries: readonly T[]) {
  if (texts.length > 0 && entries.length === 0)
    throw new CommandFailure(`--${flag} needs --config NAME${flag === 'config-reload' ? '=FILE' : ''}`, 2);
  if (texts.length > 1 && texts.length !== entries.length)
    throw new CommandFailure(`expected --${flag} once for all files of --config, or once for each`, 2);

  const findText = (index: number) => (texts[index] ?? texts[0])?.trim();
  return new Map(entries.map((entry, index) => [entry, escapeDollars(findText(index) ?? '') || undefined]));
}

/** Throws a `FieldError` for the first mistake, such as one for `configs.0.target`. */
export function checkConfigs(entries: readonly WrittenConfig[]): ConfigSpec[] {
  const specs: ConfigSpec[] = [];
  for (const [index, { source, target, check, reload }] of entries.entries()) {
    const field = `configs.${index}`;
    checkSource(`${field}.source`, source);
    if (reload !== undefined && target === undefined)
      throw new FieldError(`${field}.reload`, 'a target too, because only a new start changes variables');

    specs.push({
      source,
      target: target === undefined ? undefined : readTarget(`${field}.target`, target, specs),
      check,
      reload: reload === undefined ? undefined : readReload(`${field}.reload`, reload),
    });
  }
  return specs;
}

function checkSource(field: string, names: readonly string[]): void {
  if (names.length === 0 || names.length > NAMES_MAX)
    throw new FieldError(field, `1 to ${NAMES_MAX} names of configurations`);

  for (const [index, name] of names.entries()) {
    const quoted = JSON.stringify(name);
    if (!isConfigName(name))
      throw new FieldError(field, `a name such as orders, without @ or spaces, got ${quoted}`);
    if (names.indexOf(name) < index) throw new FieldError(field, `each name once, got ${quoted} twice`);
  }
}

function readTarget(field: string, written: string, earlier: readonly ConfigSpec[]): string {
  const target = posix.normalize(written);
  const isFileName = (name: string) =>
    !/^\.{0,2}$|\0/.test(name) && Buffer.byteLength(name) <= FILE_NAME_BYTES_MAX;
  if (!target.split('/').every(isFileName))
    throw new FieldError(
      field,
      `the name of a file within $MUSTER_CONFIG_DIR, such as app.yaml, got ${JSON.stringify(written)}`,
    );

  // Some file systems ignore the letter case.
  const contains = (outer: string, inner: string) =>
    `${inner}/`.toLowerCase().startsWith(`${outer}/`.toLowerCase());
  const rival = earlier.find(
    ({ target: other }) => other && (contains(other, target) || contains(target, other)),
  );
  if (rival) throw new FieldError(field, `a file of its own, but ${rival.source.join()} has ${rival.target}`);
  return target;
}

function readReload(field: string, written: CommandLine): ConfigSpec['reload'] {
  if (typeof written !== 'string') return { command: written };

  const signal = parseSignal(written);
  const isMisspelt = signal === undefined && /^SIG[A-Z\d]*$/.test(written);
  if (isMisspelt || signal === 'SIGKILL' || signal === 'SIGSTOP')
    throw new FieldError(field, `a signal that a program can handle, such as SIGHUP, got ${written}`);
  return signal ? { signal } : { command: written };
}
