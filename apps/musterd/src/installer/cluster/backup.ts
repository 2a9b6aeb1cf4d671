/** What `musterd cluster restore` finds out and prepares before it replaces any data. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Environment } from '@muster/base';
import { readAccessFile } from '@muster/cli/access-file';
import { CommandFailure } from '@muster/cli/command-line';
import {
  applyAccessOffline,
  type BackupInfo,
  editBackup,
  type Revisions,
  readRevisions,
} from '@muster/cli/offline';

export { examineBackup, refuseRevival } from '@muster/cli/offline';

/** Checks the backup at `path`, and applies the access file to it. Resolves with what the backup was, and the lines to print. */
export async function prepareBackup(path: string, scratch: string, accessFile: string) {
  if (accessFile !== '' && !existsSync(accessFile))
    throw new CommandFailure(
      `nothing was changed: the access file ${accessFile} does not exist on this host`,
    );
  const access = accessFile && readAccessFile(accessFile);

  let warnings: string[] = [];
  const info = await editBackup(path, scratch, async (machine) => {
    if (access) warnings = await applyAccessOffline(machine, access);
  }).catch((error: Error) => {
    const isDamaged = /Damaged|BackupRefused/.test(error.name);
    throw new CommandFailure(
      `${error.message}\nNothing was changed${isDamaged ? ', because the backup is damaged or incomplete' : ''}.`,
    );
  });

  return { info, lines: [describeBackup(info), ...warnings] };
}

function describeBackup({ revision, savedAtMs }: BackupInfo): string {
  if (savedAtMs === undefined)
    return `The backup has the revision ${revision}, and does not say when it was saved.`;

  const minutes = Math.max(0, Math.floor((Date.now() - savedAtMs) / 60_000));
  const age = `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
  return `The backup has the revision ${revision}, and was saved ${age} ago, at ${new Date(savedAtMs).toISOString()}.`;
}

/** Throws `CommandFailure` if the member has changes that the backup lacks. */
export function refuseNewer(backup: Revisions, { revision = 0, authRevision = 0 }: Partial<Revisions>): void {
  if (revision <= backup.revision && authRevision <= backup.authRevision) return;

  const newer = revision > backup.revision ? `data, at the revision ${revision}` : 'users or roles';
  throw new CommandFailure(
    `Nothing was restored, because this member has newer ${newer}.\n` +
      'If the other members are lost, keep its data with: sudo musterd cluster recover\n' +
      'To go back to the backup all the same, add --discard-newer.',
  );
}

/** Rejects with `CommandFailure` if the stopped member's files have changes that the backup lacks, or cannot be read. */
export async function refuseNewerFiles(backup: Revisions, env: Environment, scratch: string): Promise<void> {
  const { ETCD_DATA_DIR: data = '', ETCD_WAL_DIR: wal } = env;
  if (!existsSync(join(data, 'kv'))) return;

  const own = await readRevisions(data, wal || join(data, 'wal'), scratch).catch(({ message }: Error) => {
    throw new CommandFailure(
      `${message}\nNothing was restored, because this member's data cannot be read and may be newer. To replace it, add --discard-newer.`,
    );
  });
  refuseNewer(backup, own);
}
