import { bool } from '../flags/flag.ts';
import { FORMATS } from '../flags/globals.ts';
import { type Verb, type VerbGroup, verb } from '../parser/command.ts';
import { groupCommands } from '../parser/tree.ts';
import { ACCESS } from './access/definitions.ts';
import { AUTH_VERBS } from './auth/auth.ts';
import { ROLE_VERBS } from './auth/role.ts';
import { USER_VERBS } from './auth/user.ts';
import { ENDPOINT_VERBS } from './cluster/endpoint.ts';
import { ALARM_VERBS, DOWNGRADE_VERBS, MAINTENANCE_VERBS } from './cluster/maintenance.ts';
import { MEMBER_VERBS } from './cluster/member.ts';
import { ELECT, LOCK } from './concurrency/definitions.ts';
import { CONFIG } from './config/definitions.ts';
import { DOCTOR } from './doctor/definitions.ts';
import { KV_COMMANDS } from './kv/definitions.ts';
import { LEASE_VERBS } from './lease/lease.ts';
import { MAKE_MIRROR } from './mirror/definitions.ts';
import { EVENTS, LANE, ROLLOUT, SERVICE } from './service/definitions.ts';
import { SNAPSHOT_VERBS } from './snapshot/definitions.ts';

const COMPLETION: VerbGroup = {
  name: 'completion',
  summary: 'Generate the autocompletion script for the specified shell',
  children: (['bash', 'fish', 'zsh'] as const).map((shell) =>
    verb({
      name: shell,
      summary: `Generate the autocompletion script for ${shell}`,
      flags: { 'no-descriptions': bool('disable completion descriptions') },
      formats: FORMATS,
      async run({ io, flags }) {
        const { formatCompletion } = await import('./completion.ts');
        const root = rootCommand(io.env.MUSTERCTL_NAME || 'musterctl');
        io.out(formatCompletion(shell, root, !flags['no-descriptions']));
      },
    }),
  ),
};

const VERSION = verb({
  name: 'version',
  summary: 'Prints the version of this client',
  formats: FORMATS,
  run: async (call) => (await import('./version.ts')).version(call),
});

const COMMANDS = groupCommands<Verb | VerbGroup>({
  Services: [SERVICE, EVENTS, ROLLOUT, LANE, CONFIG],
  'Keys, leases and locks': [
    ...KV_COMMANDS,
    { name: 'lease', summary: 'Lease related commands', children: LEASE_VERBS },
    LOCK,
    ELECT,
  ],
  'The cluster': [
    DOCTOR,
    { name: 'endpoint', summary: 'Endpoint related commands', children: ENDPOINT_VERBS },
    { name: 'member', summary: 'Membership related commands', children: MEMBER_VERBS },
    { name: 'snapshot', summary: 'Manages etcd node snapshots', children: SNAPSHOT_VERBS },
    { name: 'alarm', summary: 'Alarm related commands', children: ALARM_VERBS },
    ...MAINTENANCE_VERBS,
    MAKE_MIRROR,
    { name: 'downgrade', summary: 'Downgrade related commands', children: DOWNGRADE_VERBS },
  ],
  'Users and permissions': [
    ACCESS,
    { name: 'auth', summary: 'Enable or disable authentication', children: AUTH_VERBS },
    { name: 'user', summary: 'User related commands', children: USER_VERBS },
    { name: 'role', summary: 'Role related commands', children: ROLE_VERBS },
  ],
  'This client': [COMPLETION, VERSION],
});

/** Returns everything that `musterd ctl` can do, under the name that it was called by. */
export function rootCommand(name: string): VerbGroup {
  return {
    name,
    summary: 'Command line client for Muster and etcd',
    examples: ['service list', 'put greeting hello', 'get --prefix greet', 'endpoint status -w table'].map(
      (line) => `${name} ${line}`,
    ),
    allowsPrefixes: true,
    children: COMMANDS,
  };
}
