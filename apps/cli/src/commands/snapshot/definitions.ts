import { bool, int, string } from '../../flags/flag.ts';
import { FORMATS } from '../../flags/globals.ts';
import { type Group, verb } from '../../parser/command.ts';

export const RESTORE_FLAGS = {
  'bump-revision': int('How much to increase the latest revision after restore'),
  'data-dir': string('Path to the output data directory', '', { file: true }),
  'initial-advertise-peer-urls': string(
    "List of this member's peer URLs to advertise to the rest of the cluster",
    'http://localhost:2380',
  ),
  'initial-cluster': string(
    'Initial cluster configuration for restore bootstrap',
    'default=http://localhost:2380',
  ),
  'initial-cluster-token': string(
    'Initial cluster token for the etcd cluster during restore bootstrap',
    'etcd-cluster',
  ),
  'mark-compacted': bool('Mark the latest revision after restore as the point of scheduled compaction'),
  name: string('Human-readable name for this member', 'default'),
  'skip-hash-check': bool('Ignore snapshot integrity hash value (required if copied from data directory)'),
  'wal-dir': string('Path to the WAL directory (use --data-dir if none given)', '', {
    file: true,
  }),
};

export const SNAPSHOT: Group = {
  name: 'snapshot',
  summary: 'Manages etcd node snapshots',
  children: [
    verb({
      name: 'restore',
      summary: 'Restores a member snapshot to a Muster data directory',
      usage: '<filename> [options]',
      flags: RESTORE_FLAGS,
      formats: FORMATS,
      load: async () => (await import('./snapshot.ts')).snapshotRestore,
    }),
    verb({
      name: 'save',
      summary: 'Stores a member backend snapshot to a given file',
      usage: '<filename>',
      formats: FORMATS,
      load: async () => (await import('./snapshot.ts')).snapshotSave,
    }),
    verb({
      name: 'status',
      summary: 'Gets backend snapshot status of a given file',
      usage: '<filename>',
      description: 'The items in the simple list are hash, revision, total keys, total size.',
      formats: ['simple', 'fields', 'json', 'table'],
      load: async () => (await import('./snapshot.ts')).showSnapshotStatus,
    }),
  ],
};
