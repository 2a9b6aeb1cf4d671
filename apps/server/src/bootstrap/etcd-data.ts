/** Keeps a member from starting empty beside data in etcd's format, or in etcd's default directory. */
import { existsSync, realpathSync } from 'node:fs';
import { format, join, parse } from 'node:path';
import { StartRefused } from '@muster/process';

/** etcd's default directory is `<name>.etcd`, and Muster's `<name>.muster`. */
const OTHER_EXTENSION: Readonly<Record<string, string>> = { '.etcd': '.muster', '.muster': '.etcd' };

const MIGRATION =
  'whose files Muster does not read. Take its data along with a snapshot ("etcdctl snapshot save" while etcd runs, then ' +
  '"musterd ctl snapshot restore --data-dir" into a new directory for every member)';

const hasEtcdData = (path: string) => ['wal', 'snap'].some((name) => existsSync(join(path, 'member', name)));
const hasMusterData = (path: string) => existsSync(join(path, 'member.json'));

/** Throws `StartRefused` if the member would pass over data in `dataDir`, or in the other program's directory of that name. */
export function refuseEtcdData(dataDir: string): void {
  if (hasEtcdData(dataDir)) {
    throw new StartRefused(
      `data directory ${dataDir} holds the data of an etcd (${join(dataDir, 'member')}), ${MIGRATION}; then start with another --data-dir`,
    );
  }

  const { dir, name, ext } = parse(dataDir);
  if (OTHER_EXTENSION[ext] === undefined) return;
  const other = format({ dir, name, ext: OTHER_EXTENSION[ext] });
  // Either may be an empty store that was founded beside a restored one, so only the operator can choose.
  if (hasMusterData(other) && hasMusterData(dataDir) && realpathSync(other) !== realpathSync(dataDir)) {
    throw new StartRefused(
      `both ${dataDir} and ${other} hold a member's data: move the outdated one away, and name the other with --data-dir`,
    );
  }
  if (hasMusterData(dataDir)) return;

  const toStartEmpty = `To start with an empty store instead, move ${other} away`;
  if (hasMusterData(other)) {
    throw new StartRefused(
      `data directory ${dataDir} has no data, but ${other} has: start with --data-dir=${other}. ${toStartEmpty}`,
    );
  }
  if (hasEtcdData(other)) {
    throw new StartRefused(
      `data directory ${dataDir} has no data, but ${other} holds that of an etcd, ${MIGRATION}. ${toStartEmpty}`,
    );
  }
}
