/** What `musterd run` and `musterd url` need to read their command lines as `service` does. */
export { LOOKUP_FLAGS } from './commands/service/definitions.ts';
export { createFieldFlags, readFieldFlags } from './flags/field-flags.ts';
export { bool, duration, type Flags, int, string } from './flags/flag.ts';
export { LANE_FIELD, resolveLane } from './flags/lane.ts';
export { formatFlags } from './parser/help.ts';
export { parseLine } from './parser/parse.ts';
