/** What a restore finds out about a backup before it changes anything. */
import { orElse, printable, utf8Text } from '@muster/base';
import { CONFIG_STORE_PREFIX } from '@muster/contract';
import { peekBackup } from '@muster/disk';
import { CHECK_SECRETS_PREFIX } from '@muster/services';
import { findKeyId } from '@muster/store-access/keyring';
import { CommandFailure } from '../../process/failure.ts';

const HEADS_PREFIX = `${CONFIG_STORE_PREFIX}live/heads/`;
const ENCRYPTED_PREFIXES = [`${CONFIG_STORE_PREFIX}texts/`, CHECK_SECRETS_PREFIX];
const NAMES_SHOWN = 10;

type BackupFindings = {
  /** Whether the restored cluster will have logins. */
  readonly hasLogins: boolean;
  /** The lines to print before any others. */
  readonly warnings: readonly string[];
  /** The ids of the keys that have encrypted its secrets. */
  readonly neededKeys: readonly string[];
};

/** The part of a layer's head that tells whether it is a secret. */
type Head = { readonly name: string; readonly current?: { readonly secret?: true; readonly deleted?: true } };

/** It finds nothing in a damaged file, which the restore itself refuses in etcd's words. */
export function examineBackup(path: string): BackupFindings {
  const found = orElse(() => peekBackup(path, examineKey), undefined);
  const traces = [...(found?.values.values() ?? [])];
  const secrets = traces.flatMap(({ secret }) => secret ?? []);
  const neededKeys = [...new Set(traces.flatMap(({ keyId }) => keyId ?? []))];
  const warnings = secrets.length > 0 ? describeOldSecrets([...new Set(secrets)].sort()) : [];
  return { hasLogins: found?.hasLogins ?? false, warnings, neededKeys };
}

/** Finds the name of a secret in a head, and the id of a key in an encrypted value. */
function examineKey(
  key: string,
  value: Uint8Array,
): { secret?: string; keyId?: string | undefined } | undefined {
  if (ENCRYPTED_PREFIXES.some((prefix) => key.startsWith(prefix))) return { keyId: findKeyId(value) };
  if (!key.startsWith(HEADS_PREFIX)) return undefined;

  const head = orElse((): Head | undefined => JSON.parse(utf8Text(value)), undefined);
  return head?.current?.secret && !head.current.deleted ? { secret: head.name } : undefined;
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

/** Throws `CommandFailure` unless the operator has said which users the restored cluster is to have. */
export function refuseRevival(
  { hasLogins }: BackupFindings,
  { accessFile, keepsUsers }: { readonly accessFile: string; readonly keepsUsers: boolean },
): void {
  if (!hasLogins || accessFile !== '' || keepsUsers) return;
  throw new CommandFailure(
    'Nothing was restored, because the backup would bring back every user and permission that was removed since it was saved.\n' +
      "Give today's access file with --access-file FILE, or accept the backup's users with --keep-users.",
  );
}
