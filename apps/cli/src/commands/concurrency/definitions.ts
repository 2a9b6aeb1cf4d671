import { verb } from '../../parser/command.ts';
import { ELECT_FLAGS, LOCK_FLAGS } from './flags.ts';

export const LOCK = verb({
  name: 'lock',
  summary: 'Acquires a named lock',
  usage: 'NAME [FLAGS] [-- COMMAND ...]',
  flags: LOCK_FLAGS,
  run: async (call) => (await import('./lock.ts')).lock(call),
});

export const ELECT = verb({
  name: 'elect',
  summary: 'Observes and participates in leader election',
  usage: 'ELECTION_NAME [PROPOSAL]',
  flags: ELECT_FLAGS,
  run: async (call) => (await import('./elect.ts')).elect(call),
});
