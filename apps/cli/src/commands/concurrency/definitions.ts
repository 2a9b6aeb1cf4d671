import { bool, int } from '../../flags/flag.ts';
import { type Command, verb } from '../../parser/command.ts';

export const LOCK_FLAGS = { ttl: int('timeout for session', 10) };
export const ELECT_FLAGS = { listen: bool('observation mode', false, { short: 'l' }) };

export const CONCURRENCY_COMMANDS: readonly Command[] = [
  verb({
    name: 'elect',
    summary: 'Observes and participates in leader election',
    usage: '<election-name> [proposal]',
    flags: ELECT_FLAGS,
    load: async () => (await import('./elect.ts')).elect,
  }),
  verb({
    name: 'lock',
    summary: 'Acquires a named lock',
    usage: '<lockname> [exec-command arg1 arg2 ...]',
    flags: LOCK_FLAGS,
    load: async () => (await import('./lock.ts')).lock,
  }),
];
