/** What a restore finds out about a backup before it changes anything. */
import { orElse, printable, utf8Text } from '@muster/base';
import { CONFIG_STORE_PREFIX } from '@muster/contract';
import { peekBackup } from '@muster/disk';
import { Failure } from '../../process/failure.ts';

const HEADS_PREFIX = `${CONFIG_STORE_PREFIX}live/heads/`;
const NAMES_SHOWN = 10;

export type BackupFindings = {
  /** Whether the restored cluster will have logins. */
  readonly hasLogins: boolean;
  /** The lines to print before any others. */
  readonly warnings: readonly string[];
};

/** The part of a layer's head that tells whether it is a secret. */
type Head = { readonly name: string; readonly current?: { readonly secret?: true; readonly deleted?: true } };

/** It finds nothing in a damaged file, which the restore itself refuses in etcd's words. */
export function examineBackup(path: string): BackupFindings {
  const found = orElse(() => peekBackup(path, HEADS_PREFIX), undefined);
  const heads = Array.from(found?.values.values() ?? [], (value): Head | undefined =>
    orElse(() => JSON.parse(utf8Text(value)), undefined),
  );
  const secrets = heads.flatMap((head) => (head?.current?.secret && !head.current.deleted ? head.name : []));
  const warnings = secrets.length > 0 ? describeOldSecrets([...new Set(secrets)].sort()) : [];
  return { hasLogins: found?.hasLogins ?? false, warnings };
}

function describeOldSecrets(names: readonly string[]): string[] {
  const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : '';
  return [
    `Warning: these secrets go back to their values in the backup: ${printable(names.slice(0, NAMES_SHOWN).join(', '))}${more}.`,
    'If a password has changed since, running readers keep the newer one, and new instances start with the old one.',
    'Before you start or restart a service, run `musterd doctor`, which names those secrets, and publish each password that holds:',
    '  musterd ctl config set NAME --namespace NAMESPACE --secret --file FILE',
  ];
}

/** Throws `Failure` unless the operator has said which users the restored cluster is to have. */
export function refuseRevival(
  { hasLogins }: BackupFindings,
  { accessFile, keepsUsers }: { readonly accessFile: string; readonly keepsUsers: boolean },
): void {
  if (!hasLogins || accessFile !== '' || keepsUsers) return;
  throw new Failure(
    'Nothing was restored, because the backup would bring back every user and permission that was removed since it was saved.\n' +
      "Give today's access file with --access-file FILE, or accept the backup's users with --keep-users.",
  );
}
