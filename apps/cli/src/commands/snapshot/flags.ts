import { defaultDataDir } from '@muster/disk/default-path';
import { bool, type Flag, filePath, int, string } from '../../flags/flag.ts';

export const RESTORE_FLAGS = {
  'access-file': filePath(
    'An access file, which is applied with --replace-all before the data is written. All members need the same one',
  ),
  'bump-revision': {
    ...int(
      'How much to increase the latest revision after restore. Without it, the cluster skips all revisions that it may have used, so that fences keep growing. 0 keeps the revision and the history, as etcd does',
    ),
    fallback: undefined,
  } as Flag<number | undefined>,
  'data-dir': filePath(`Path to the output data directory (${defaultDataDir('NAME')} if none given)`),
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
  'keep-users': bool("Accept the backup's users and permissions, also those that were removed since"),
  'mark-compacted': bool('Mark the latest revision after restore as the point of scheduled compaction'),
  name: string('Human-readable name for this member', 'default'),
  'secrets-key-file': filePath(
    "The member's file of keys. Nothing is restored unless it opens the snapshot's secrets",
  ),
  'skip-hash-check': bool('Ignore snapshot integrity hash value (required if copied from data directory)'),
  'wal-dir': filePath('Path to the WAL directory (use --data-dir if none given)'),
};
