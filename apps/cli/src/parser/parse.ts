import { nearest } from '@muster/base';
import { BadValue } from '@muster/process/flag-values';
import { bool, type Flag, type Flags } from '../flags/flag.ts';
import { CommandFailure, Exit } from '../process/failure.ts';
import { type CommandGroup, type Definition, formatUsage, isGroup } from './tree.ts';

type Parsed<Leaf extends Definition> = {
  /** Names from below the root to the command. */
  readonly path: readonly string[];
  readonly command: Leaf | CommandGroup<Leaf>;
  readonly args: readonly string[];
  readonly dashAt: number | undefined;
  /** Every flag of the verb and every global one, defaults filled in. */
  readonly values: Readonly<Record<string, unknown>>;
  /** The flags that were given explicitly. */
  readonly given: ReadonlySet<string>;
  readonly help: boolean;
};

const HELP: Flags = { help: bool('print this', false, { short: 'h' }) };

/**
 * Reads a command line as Go's pflag does: flags and arguments in any order, `--flag=value` and `--flag value`, `-w=x`,
 * `-wx` and `-w x`, joined letters, a bare boolean is true and takes its value only after `=`, `--` ends the flags.
 */
export function parseLine<Leaf extends Definition>(
  root: Leaf | CommandGroup<Leaf>,
  globals: Flags,
  argv: readonly string[],
): Parsed<Leaf> {
  return new LineParser<Leaf>(root, globals, argv).parse();
}

/** `where` is the words before the unknown `word`, and `meant` is the command that the user has probably meant. */
export function describeUnknownCommand(where: string, word: string, meant: string | undefined): string {
  const hint = meant ? `\n\nDid you mean this?\n\t${meant}\n` : '';
  return `unknown command "${word}" for "${where}"${hint}\nRun '${where} --help' for usage.`;
}

class LineParser<Leaf extends Definition> {
  readonly #globals: Flags;
  readonly #argv: readonly string[];
  readonly #root: Leaf | CommandGroup<Leaf>;
  readonly #texts = new Map<string, unknown>();
  readonly #path: string[] = [];
  readonly #args: string[] = [];
  #command: Leaf | CommandGroup<Leaf>;
  #at = 0;
  #dashAt: number | undefined;

  constructor(root: Leaf | CommandGroup<Leaf>, globals: Flags, argv: readonly string[]) {
    this.#root = root;
    this.#command = root;
    this.#globals = globals;
    this.#argv = argv;
  }

  parse(): Parsed<Leaf> {
    while (this.#at < this.#argv.length) {
      const word = this.#argv[this.#at++] as string;
      if (this.#dashAt !== undefined || this.#command.isRaw) this.#args.push(word);
      else if (word === '--') this.#dashAt = this.#args.length;
      else if (word.startsWith('--')) this.#long(word.slice(2));
      else if (word.startsWith('-') && word.length > 1) this.#short(word.slice(1));
      else this.#word(word);
    }

    const help = this.#texts.get('help') === true;
    if (!help) this.#checkArity();

    const flags: Flags = { ...this.#globals, ...this.#command.flags };
    const values: Record<string, unknown> = {};
    for (const [name, flag] of Object.entries(flags)) {
      values[name] = this.#texts.has(name) ? this.#texts.get(name) : flag.fallback;
    }
    return {
      path: this.#path,
      command: this.#command,
      args: this.#args,
      dashAt: this.#dashAt,
      values,
      given: new Set(this.#texts.keys()),
      help,
    };
  }

  #checkArity(): void {
    const args = this.#args;
    const [least, most] = this.#command.arity ?? [0, args.length];
    if (args.length >= least && args.length <= most) return;

    const mistake = args.length < least ? 'an argument is missing' : `unexpected argument ${args[most]}`;
    const call = [this.#root.name, ...this.#path].join(' ');
    throw new CommandFailure(`${mistake}\nUsage: ${formatUsage(call, this.#command)}`);
  }

  #word(word: string): void {
    if (!isGroup(this.#command)) {
      this.#args.push(word);
      return;
    }
    if (word === 'help' && this.#path.length === 0) {
      this.#texts.set('help', true);
      return;
    }
    const child = this.#child(word, this.#command.children);
    this.#command = child;
    this.#path.push(child.name);
  }

  /** Finds a subcommand by its name or by a unique prefix. */
  #child(word: string, children: CommandGroup<Leaf>['children']): Leaf | CommandGroup<Leaf> {
    const named = children.find(({ name }) => name === word);
    if (named) return named;
    const mayBePrefix = word !== '' && isGroup(this.#root) && this.#root.allowsPrefixes;
    const begun = mayBePrefix ? children.filter(({ name }) => name.startsWith(word)) : [];
    const [first, second] = begun;
    if (first && !second) return first;
    const where = [this.#root.name, ...this.#path].join(' ');
    const names = (first ? begun : children).map(({ name }) => name).sort();
    if (first)
      throw new CommandFailure(`ambiguous command "${word}" for "${where}": it matches ${names.join(', ')}`);
    throw new CommandFailure(describeUnknownCommand(where, word, nearest(word, names)));
  }

  #long(body: string): void {
    const equals = body.indexOf('=');
    const name = equals < 0 ? body : body.slice(0, equals);
    const [, flag] = this.#listFlags().find(([known]) => known === name) ?? [];
    if (!flag) {
      const near = nearest(name, Object.keys({ ...this.#globals, ...this.#command.flags }));
      throw this.#refused(`unknown flag: --${name}${near ? `, did you mean --${near}?` : ''}`);
    }
    if (equals >= 0) this.#set(name, flag, body.slice(equals + 1), `--${name}`);
    else if (flag.kind === 'bool') this.#texts.set(name, true);
    else this.#set(name, flag, this.#next(`--${name}`), `--${name}`);
  }

  #short(letters: string): void {
    for (let i = 0; i < letters.length; i++) {
      const letter = letters[i] as string;
      const [name, flag] = this.#listFlags().find(([, { short }]) => short === letter) ?? [];
      if (!name || !flag) throw this.#refused(`unknown shorthand flag: '${letter}' in -${letters}`);
      const rest = letters.slice(i + 1);
      const shown = `-${letter}, --${name}`;
      if (rest.startsWith('=')) return this.#set(name, flag, rest.slice(1), shown);
      if (flag.kind === 'bool') {
        this.#texts.set(name, true);
        continue;
      }
      return this.#set(name, flag, rest !== '' ? rest : this.#next(`'${letter}' in -${letters}`), shown);
    }
  }

  #next(shown: string): string {
    if (this.#at >= this.#argv.length) throw this.#refused(`flag needs an argument: ${shown}`);
    return this.#argv[this.#at++] as string;
  }

  #set(name: string, flag: Flag, text: string, shown: string): void {
    try {
      const value = flag.parse(text);
      const before = this.#texts.get(name);
      const joined = flag.kind === 'strings' && Array.isArray(before);
      this.#texts.set(name, joined ? [...(before as string[]), ...(value as string[])] : value);
    } catch (error) {
      if (!(error instanceof BadValue)) throw error;
      throw this.#refused(
        `invalid argument ${JSON.stringify(text)} for "${shown}" flag: ${(error as Error).message}`,
      );
    }
  }

  /** Lists the flags that the line may have at this point. A command's flag hides a global flag of the same name. */
  #listFlags(): [name: string, flag: Flag][] {
    return Object.entries({ ...HELP, ...this.#globals, ...this.#command.flags });
  }

  #refused(message: string): CommandFailure {
    const where = [this.#root.name, ...this.#path].join(' ');
    return new CommandFailure(`${message}\nRun '${where} --help' for usage.`, Exit.ERROR);
  }
}
