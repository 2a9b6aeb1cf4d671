import { bool, int, string, strings } from '../../flags/flag.ts';
import { FORMATS } from '../../flags/globals.ts';
import { type Command, type Group, verb } from '../../parser/command.ts';

const LISTS = ['simple', 'fields', 'json', 'table'] as const;

export const MEMBER_ADD_FLAGS = {
  learner: bool('indicates if the new member is raft learner'),
  'peer-urls': strings('comma separated peer URLs for the new member'),
};
export const MEMBER_LIST_FLAGS = {
  // Serializable, as in etcdctl 3.4, so that it works while an added but unstarted member breaks the quorum.
  consistency: string('Linearizable(l) or Serializable(s)', 's', { choices: ['l', 's'] }),
};
export const MEMBER_UPDATE_FLAGS = {
  'peer-urls': strings('comma separated peer URLs for the updated member'),
};

const MEMBER: Group = {
  name: 'member',
  summary: 'Membership related commands',
  children: [
    verb({
      name: 'add',
      summary: 'Adds a member into the cluster',
      usage: '<memberName> [options]',
      flags: MEMBER_ADD_FLAGS,
      load: async () => (await import('./member.ts')).memberAdd,
    }),
    verb({
      name: 'list',
      summary: 'Lists all members in the cluster',
      flags: MEMBER_LIST_FLAGS,
      formats: FORMATS,
      load: async () => (await import('./member.ts')).memberList,
    }),
    verb({
      name: 'promote',
      summary: 'Promotes a non-voting member in the cluster',
      usage: '<memberID>',
      load: async () => (await import('./member.ts')).memberPromote,
    }),
    verb({
      name: 'remove',
      summary: 'Removes a member from the cluster',
      usage: '<memberID>',
      load: async () => (await import('./member.ts')).memberRemove,
    }),
    verb({
      name: 'update',
      summary: 'Updates a member in the cluster',
      usage: '<memberID> [options]',
      flags: MEMBER_UPDATE_FLAGS,
      load: async () => (await import('./member.ts')).memberUpdate,
    }),
  ],
};

export const CLUSTER_FLAGS = { cluster: bool('use all endpoints from the cluster member list') };
export const HASHKV_FLAGS = {
  ...CLUSTER_FLAGS,
  rev: int('maximum revision to hash (default: all revisions)'),
};

export const ENDPOINT: Group = {
  name: 'endpoint',
  summary: 'Endpoint related commands',
  children: [
    verb({
      name: 'hashkv',
      summary: 'Prints the KV history hash for each endpoint in --endpoints',
      flags: HASHKV_FLAGS,
      formats: LISTS,
      load: async () => (await import('./endpoint.ts')).endpointHashKv,
    }),
    verb({
      name: 'health',
      summary: 'Checks the healthiness of endpoints specified in `--endpoints` flag',
      flags: CLUSTER_FLAGS,
      formats: LISTS,
      load: async () => (await import('./endpoint.ts')).endpointHealth,
    }),
    verb({
      name: 'status',
      summary: 'Prints out the status of endpoints specified in `--endpoints` flag',
      description:
        'The items in the simple lists are endpoint, ID, version, storage version, db size, in use, percentage not in ' +
        'use, quota, is leader, is learner, raft term, raft index, raft applied index, errors, downgrade target ' +
        'version, downgrade enabled.',
      flags: CLUSTER_FLAGS,
      formats: LISTS,
      load: async () => (await import('./endpoint.ts')).endpointStatus,
    }),
  ],
};

const ALARM: Group = {
  name: 'alarm',
  summary: 'Alarm related commands',
  children: [
    verb({
      name: 'disarm',
      summary: 'Disarms all alarms',
      load: async () => (await import('./maintenance.ts')).alarmDisarm,
    }),
    verb({
      name: 'list',
      summary: 'Lists all alarms',
      load: async () => (await import('./maintenance.ts')).alarmList,
    }),
  ],
};

const DOWNGRADE: Group = {
  name: 'downgrade',
  summary: 'Downgrade related commands',
  children: (['validate', 'enable', 'cancel'] as const).map((action) =>
    verb({
      name: action,
      summary: {
        validate: 'Validate downgrade capability before starting downgrade',
        enable: 'Start a downgrade action to cluster',
        cancel: 'Cancel the ongoing downgrade action to cluster',
      }[action],
      usage: action === 'cancel' ? '' : '<TARGET_VERSION>',
      load: async () => (await import('./maintenance.ts')).downgradeTo(action),
    }),
  ),
};

export const CLUSTER_COMMANDS: readonly Command[] = [
  ALARM,
  verb({
    name: 'defrag',
    summary: 'Defragments the storage of the etcd members with given endpoints',
    flags: CLUSTER_FLAGS,
    formats: FORMATS,
    load: async () => (await import('./maintenance.ts')).defrag,
  }),
  DOWNGRADE,
  ENDPOINT,
  MEMBER,
  verb({
    name: 'move-leader',
    summary: 'Transfers leadership to another etcd cluster member.',
    usage: '<transferee-member-id>',
    load: async () => (await import('./maintenance.ts')).moveLeader,
  }),
];
