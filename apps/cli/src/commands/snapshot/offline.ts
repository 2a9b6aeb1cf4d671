/** What a restore does to a store before any member serves it. */
import { EMPTY_BYTES } from '@muster/base';
import { isGatewayUser, isRuleUser, ROOT } from '@muster/contract';
import type { Command, Permission, StateMachine } from '@muster/kv';
import type { AccessFile } from '../access/access-file.ts';
import { type AuthState, type AuthWriter, planAccess } from '../access/plan.ts';

export { type BackupInfo, editBackup, type Revisions, readRevisions } from '@muster/disk';

export { examineBackup, refuseRevival } from './checks.ts';

/** An installed cluster has these users before any access file is applied. */
const FOUNDERS = [ROOT, 'admin'];

/** Does what `access apply --replace-all` does. Resolves with a warning about the users who remain although the file does not list them. */
export async function applyAccessOffline(machine: StateMachine, file: AccessFile): Promise<string[]> {
  const writer = createWriter(machine);
  for (const write of planAccess(file, readState(machine)).writes) await write(writer, {});

  const isDeclared = (name: string) => file.users.has(name) || file.services.has(name) || isRuleUser(name);
  const users = [...readState(machine).users.keys()];
  const undeclared = users.filter((name) => !isDeclared(name) && !FOUNDERS.includes(name));
  if (undeclared.length === 0) return [];
  return [
    `Warning: these users were set up by hand, and stay: ${undeclared.join(', ')}. \`musterd ctl user delete\` removes one.`,
  ];
}

function readState({ auth }: StateMachine): AuthState {
  const users = auth.users().filter(({ name }) => !isGatewayUser(name));
  return {
    users: new Map(users.map(({ name, roles }) => [name, roles])),
    roles: new Map(auth.roles().map(({ name, permissions }) => [name, permissions])),
  };
}

function createWriter(machine: StateMachine): AuthWriter {
  const apply = async (command: Command) => {
    const outcome = machine.apply(command, 'internal');
    if ('error' in outcome) throw outcome.error;
  };
  return {
    userAdd: ({ name }) => apply({ type: 'userAdd', name, hashedPassword: '', noPassword: true }),
    userDelete: (request) => apply({ type: 'userDelete', ...request }),
    userGrantRole: (request) => apply({ type: 'userGrantRole', ...request }),
    userRevokeRole: (request) => apply({ type: 'userRevokeRole', ...request }),
    roleAdd: (request) => apply({ type: 'roleAdd', ...request }),
    roleDelete: (request) => apply({ type: 'roleDelete', ...request }),
    roleGrantPermission: ({ name, permission }) =>
      apply({ type: 'roleGrantPermission', name, permission: permission as Permission }),
    roleRevokePermission: ({ role, key, rangeEnd = EMPTY_BYTES }) =>
      apply({ type: 'roleRevokePermission', role, key, rangeEnd }),
  };
}
