/** Says in words who has read a secret, changed access or taken a backup. */
import { parseServiceRole, type RegistryEvent, ROOT } from '@muster/contract';
import type { Wording } from './wording.ts';

type Action = NonNullable<RegistryEvent['action']>;

/** The store calls the role of an admin root. */
const nameRole = (role: string | undefined): string => (role === ROOT ? 'admin (root)' : (role ?? ''));

/** `place` is empty for the default namespace. */
export function wordSecretEvent({ config, layer, action }: RegistryEvent, place: string): Wording {
  const subject = `The secret ${config}`;
  if (action === 'refused')
    return { subject, predicate: `was asked for without permission${place}`, tone: 'bad' };

  const read = action === 'first-read' ? 'was first read' : 'was read';
  return { subject, predicate: `${read} as version ${layer?.version}${place}`, tone: 'neutral' };
}

export function wordAccessEvent({ action, subject: name = '', from, to }: RegistryEvent): Wording {
  const user = `The user ${name}`;
  const service = parseServiceRole(name);
  const role = service === undefined ? `The role ${name}` : `The role of the service ${service}`;
  const sentences: { readonly [Name in Action]?: readonly [string, string] } = {
    'logins-enabled': ['Logins', 'were turned on'],
    'logins-disabled': ['Logins', 'were turned off'],
    'file-applied': ['An access file', 'was applied'],
    'key-revoked': [`The certificate key ${name.slice(0, 12)}`, 'was revoked'],
    'user-added': [user, 'was added'],
    'user-deleted': [user, 'was deleted'],
    'password-changed': [user, 'was given a new password'],
    'role-granted': [user, `was given the role ${nameRole(to)}`],
    'role-revoked': [user, `was deprived of the role ${nameRole(from)}`],
    'role-added': [role, 'was added'],
    'role-deleted': [role, 'was deleted'],
    'role-changed': [role, 'had its permissions changed'],
    'permission-granted': [role, `was given the permission ${to}`],
    'permission-revoked': [role, `was deprived of its permission on ${from}`],
  };
  const [subject, predicate] = (action && sentences[action]) ?? ['Access', 'was changed'];
  return { subject, predicate, tone: action === 'logins-disabled' ? 'bad' : 'neutral' };
}

export function wordBackupEvent({ action, subject: member }: RegistryEvent): Wording {
  const predicate =
    action === 'scheduled' ? `was begun on schedule at the member ${member}` : 'was requested';
  return { subject: 'A backup', predicate, tone: 'neutral' };
}
