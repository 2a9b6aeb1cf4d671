import { bool } from '../flags/flag.ts';
import { FORMATS } from '../flags/globals.ts';
import { type Group, verb } from '../parser/command.ts';
import { ACCESS } from './access/definitions.ts';
import { AUTH_VERBS } from './auth/auth.ts';
import { ROLE_VERBS } from './auth/role.ts';
import { USER_VERBS } from './auth/user.ts';
import { ENDPOINT_VERBS } from './cluster/endpoint.ts';
import { ALARM_VERBS, DOWNGRADE_VERBS, MAINTENANCE_VERBS } from './cluster/maintenance.ts';
import { MEMBER_VERBS } from './cluster/member.ts';
import { ELECT } from './concurrency/elect.ts';
import { LOCK } from './concurrency/lock.ts';
import { CONFIG_VERBS } from './config/config.ts';
import { DOCTOR } from './doctor/definitions.ts';
import { KV_COMMANDS } from './kv/definitions.ts';
import { LEASE_VERBS } from './lease/lease.ts';
import { MAKE_MIRROR } from './mirror/definitions.ts';
import { EVENTS, LANE, ROLLOUT, SERVICE } from './service/definitions.ts';
import { SNAPSHOT_VERBS } from './snapshot/snapshot.ts';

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
      run: async (call) => (await import('./completion.ts')).completionFor(shell)(call),
    }),
  ),
};

const VERSION = verb({
  name: 'version',
  summary: 'Prints the version of musterctl',
  formats: FORMATS,
  run: async (call) => (await import('./version.ts')).version(call),
});

/** Everything that musterctl can do, under the name it was called by. */
export function rootCommand(name: string): Group {
  const children = [
    { name: 'alarm', summary: 'Alarm related commands', children: ALARM_VERBS },
    { name: 'auth', summary: 'Enable or disable authentication', children: AUTH_VERBS },
    { name: 'config', summary: 'Live configuration of services, with its history', children: CONFIG_VERBS },
    { name: 'downgrade', summary: 'Downgrade related commands', children: DOWNGRADE_VERBS },
    { name: 'endpoint', summary: 'Endpoint related commands', children: ENDPOINT_VERBS },
    { name: 'lease', summary: 'Lease related commands', children: LEASE_VERBS },
    { name: 'member', summary: 'Membership related commands', children: MEMBER_VERBS },
    { name: 'role', summary: 'Role related commands', children: ROLE_VERBS },
    { name: 'snapshot', summary: 'Manages etcd node snapshots', children: SNAPSHOT_VERBS },
    { name: 'user', summary: 'User related commands', children: USER_VERBS },
    ...KV_COMMANDS,
    ...MAINTENANCE_VERBS,
    ACCESS,
    COMPLETION,
    DOCTOR,
    ELECT,
    EVENTS,
    LANE,
    LOCK,
    MAKE_MIRROR,
    ROLLOUT,
    SERVICE,
    VERSION,
  ].sort((a, b) => (a.name < b.name ? -1 : 1));
  return { name, summary: 'Command line client for Muster and etcd', children };
}
