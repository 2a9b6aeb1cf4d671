/** The other commands of `musterd` share the type of a command, the parser, the help, the types of flags and `CommandFailure` with `ctl`. */
export { LOOKUP_FLAGS, START_FLAGS } from './commands/service/flags.ts';
export type { GoDuration } from './flags/duration.ts';
export { createFieldFlags, readFieldFlags } from './flags/field-flags.ts';
export {
  bool,
  duration,
  type Flag,
  type Flags,
  type FlagValues,
  groupFlags,
  int,
  string,
} from './flags/flag.ts';
export { LANE_FIELD, resolveLane } from './flags/lane.ts';
export { describeCommand } from './parser/help.ts';
export { describeUnknownCommand, parseLine } from './parser/parse.ts';
export {
  type CliCommand,
  type CommandGroup,
  type Definition,
  groupCommands,
  type Invocation,
  isGroup,
} from './parser/tree.ts';
export { CommandFailure, Exit } from './process/failure.ts';
export { readInputFile } from './process/input-file.ts';
export { skipWasmOptimization } from './process/wasm.ts';
