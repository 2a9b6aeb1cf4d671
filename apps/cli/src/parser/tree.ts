/** The tree of commands, as the parser, the help and the completion scripts read it. */
import type { Flags } from '../flags/flag.ts';

/** What a command says about itself. A program adds the code that runs it. */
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
  /** The command gets the rest of the line as its arguments, flags included, because it has a syntax of its own. */
  readonly isRaw?: boolean;
};

/** Commands under one name. */
export type Group<Leaf extends Definition> = Definition & {
  readonly children: readonly (Leaf | Group<Leaf>)[];
  /** At the root, this lets a unique prefix stand for the name of any command, as in etcdctl. */
  readonly allowsPrefixes?: boolean;
};

export function isGroup<Leaf extends Definition>(command: Leaf | Group<Leaf>): command is Group<Leaf> {
  return 'children' in command;
}

/** Returns the commands of all sections in one list, each with the heading of its section. */
export function groupCommands<C extends Definition>(sections: Readonly<Record<string, readonly C[]>>): C[] {
  return Object.entries(sections).flatMap(([section, commands]) =>
    commands.map((command) => ({ ...command, section })),
  );
}
