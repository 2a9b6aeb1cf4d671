import { bool } from '../flags/flag.ts';
import { FORMATS } from '../flags/globals.ts';
import { type Group, verb } from '../parser/command.ts';
import { AUTH_COMMANDS } from './auth/definitions.ts';
import { CHECK } from './check/definitions.ts';
import { CLUSTER_COMMANDS } from './cluster/definitions.ts';
import { CONCURRENCY_COMMANDS } from './concurrency/definitions.ts';
import { CONFIG } from './config/definitions.ts';
import { COPY_COMMANDS } from './copy/definitions.ts';
import { KV_COMMANDS } from './kv/definitions.ts';
import { LEASE } from './lease/definitions.ts';
import { SERVICE } from './service/definitions.ts';
import { SNAPSHOT } from './snapshot/definitions.ts';

export const COMPLETION_FLAGS = { 'no-descriptions': bool('disable completion descriptions') };

const COMPLETION: Group = {
  name: 'completion',
  summary: 'Generate the autocompletion script for the specified shell',
  children: (['bash', 'fish', 'zsh'] as const).map((shell) =>
    verb({
      name: shell,
      summary: `Generate the autocompletion script for ${shell}`,
      flags: COMPLETION_FLAGS,
      formats: FORMATS,
      load: async () => (await import('./completion.ts')).completionFor(shell),
    }),
  ),
};

const VERSION = verb({
  name: 'version',
  summary: 'Prints the version of musterctl',
  formats: FORMATS,
  load: async () => (await import('./version.ts')).version,
});

/** Everything that musterctl can do, under the name it was called by. */
export function rootCommand(name: string): Group {
  const children = [
    ...AUTH_COMMANDS,
    ...CLUSTER_COMMANDS,
    CONFIG,
    ...KV_COMMANDS,
    LEASE,
    CHECK,
    COMPLETION,
    ...CONCURRENCY_COMMANDS,
    ...COPY_COMMANDS,
    SNAPSHOT,
    VERSION,
    SERVICE,
  ].sort((a, b) => (a.name < b.name ? -1 : 1));
  return { name, summary: 'Command line client for Muster and etcd', children };
}
