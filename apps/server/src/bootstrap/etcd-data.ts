import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { StartRefused } from '@muster/http-server/start-refused';

/** Refuses a data directory that etcd has used. Muster cannot read its files and would start empty beside them. */
export function refuseEtcdData(dataDir: string): void {
  if (!['wal', 'snap'].some((name) => existsSync(join(dataDir, 'member', name)))) return;
  throw new StartRefused(
    `data directory ${dataDir} holds the data of an etcd (${join(dataDir, 'member')}), whose files Muster does not ` +
      'read. Take its data along with a snapshot ("etcdctl snapshot save" while etcd runs, then "musterd ctl snapshot ' +
      'restore --data-dir" into a new directory for every member); then start with another --data-dir',
  );
}
