/** The commands of `musterd`. They share the parser and the help of `ctl`, but not its global flags and exit codes. */
import {
  type CliCommand,
  CommandFailure,
  type CommandGroup,
  describeCommand,
  type Flags,
  isGroup,
  parseLine,
} from '@muster/cli/command-line';

export type { CliCommand, Invocation } from '@muster/cli/command-line';

/** A command without its name and its summary, which the tree has, so that listing commands loads none of their code. */
export type CommandBody<F extends Flags = Flags> = Omit<CliCommand<F>, 'name' | 'summary'>;

/** Type-checks a command's code against its flags, then erases their type. */
export const defineCommand = <F extends Flags>(command: CliCommand<F>) => command as unknown as CliCommand;

/** Makes the body of a command that has a syntax of its own, and so gets the rest of the line unparsed. */
export const passArguments = (run: (args: readonly string[]) => unknown): CommandBody => ({
  isRaw: true,
  run: ({ args }) => run(args),
});

/** Runs the command below `root` that `argv` names, or prints its help. A mistake throws a `CommandFailure` with the status 2. */
export async function runCommand(
  root: CliCommand | CommandGroup<CliCommand>,
  argv: readonly string[],
): Promise<void> {
  const { path, command, args, dashAt, values, help } = parseOrFail(root, argv);
  const call = [root.name, ...path].join(' ');
  if (help) return void process.stdout.write(describeCommand(call, command));
  if (isGroup(command)) throw new CommandFailure(describeCommand(call, command).trimEnd(), 2);
  await command.run({ args, dashAt, flags: values });
}

function parseOrFail(root: CliCommand | CommandGroup<CliCommand>, argv: readonly string[]) {
  try {
    return parseLine<CliCommand>(root, {}, argv);
  } catch (error) {
    throw new CommandFailure((error as Error).message, 2);
  }
}
