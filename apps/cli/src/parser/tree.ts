/** The tree of commands, as the parser, the help and the completion scripts read it. */
import type { Flags, FlagValues } from '../flags/flag.ts';

/** What a command says about itself. */
export type Definition<F extends Flags = Flags> = {
  readonly name: string;
  /** One line, without a full stop. */
  readonly summary: string;
  /** The heading under which the help of its group lists it. */
  readonly section?: string;
  /** The arguments, as in `KEY [RANGE_END]`. The help adds `[FLAGS]` at the end, unless this places that word. */
  readonly usage?: string;
  /** Paragraphs, with empty lines between them. */
  readonly description?: string;
  /** Whole command lines. */
  readonly examples?: readonly string[];
  readonly flags?: F;
  /** The least and the most arguments, which the parser checks. Without it, the command checks them itself. */
  readonly arity?: readonly [least: number, most: number];
  /** The command gets the rest of the line as its arguments, flags included, because it has a syntax of its own. */
  readonly isRaw?: boolean;
};

/** What the command line gives to a command. */
export type Invocation<F extends Flags = Flags> = {
  /** The words that are neither flags nor names of commands. */
  readonly args: readonly string[];
  /** How many of `args` stood before `--`; undefined without one. */
  readonly dashAt: number | undefined;
  /** The value of each flag, with the defaults filled in. */
  readonly flags: FlagValues<F>;
};

/** A command of `musterd` or of `ctl`. The program adds its `Context` to the invocation, and gets the `Result`. */
export type CliCommand<F extends Flags = Flags, Context = unknown, Result = unknown> = Definition<F> & {
  /** A `FieldError` that it throws counts as a mistake on the command line. */
  run(invocation: Invocation<F> & Context): Result;
};

/** Commands under one name. */
export type CommandGroup<Leaf extends Definition> = Definition & {
  readonly children: readonly (Leaf | CommandGroup<Leaf>)[];
  /** At the root, this lets a unique prefix stand for the name of any command, as in etcdctl. */
  readonly allowsPrefixes?: boolean;
};

export function isGroup<Leaf extends Definition>(
  command: Leaf | CommandGroup<Leaf>,
): command is CommandGroup<Leaf> {
  return 'children' in command;
}

/** Returns the commands of all sections in one list, each with the heading of its section. */
export function groupCommands<C extends Definition>(sections: Readonly<Record<string, readonly C[]>>): C[] {
  return Object.entries(sections).flatMap(([section, commands]) =>
    commands.map((command) => ({ ...command, section })),
  );
}

export function formatUsage(call: string, command: Definition | CommandGroup<Definition>): string {
  const { usage = isGroup(command) ? 'COMMAND' : '' } = command;
  return [call, usage, usage.includes('[FLAGS]') ? '' : '[FLAGS]'].filter(Boolean).join(' ');
}
