/** `access apply` makes users, roles and issuers what a file declares. */
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { orElse } from '@muster/base';
import { type CurrentUser, isGatewayUser, KvError, matchRule, toRuleUser } from '@muster/contract';
import type { ConnectSpec, EtcdClient } from '../../client/connect.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { listView } from '../../print/printer.ts';
import { CommandFailure, errorText, onlyArg } from '../../process/failure.ts';
import { readInput } from '../../process/input-file.ts';
import { inParallel } from '../../process/parallel.ts';
import { parseAccessFile } from './access-file.ts';
import type { ACCESS_FLAGS } from './flags.ts';
import { type AccessPlan, type AuthState, planAccess } from './plan.ts';

type ApplyCall = VerbCall<typeof ACCESS_FLAGS>;

const CALLS_AT_A_TIME = 16;

export const applyAccess: RunVerb<typeof ACCESS_FLAGS> = async (call) => {
  const path = onlyArg(
    call.args,
    'access apply command needs a file as its argument, or - for standard input',
  );
  const { text, name } = await readInput(path, call.io);
  const file = parseAccessFile(text, name, dirname(path));
  const client = await call.connect();
  const plan = planAccess(file, await readState(client, call.signal));
  await refuseLockout(call, plan);
  if (!call.flags['replace-all']) refuseReplacement(plan, name);
  for (const [done, write] of call.flags['dry-run'] ? [] : plan.writes.entries()) {
    await write(client.api, client.options(call.signal)).catch((error) => {
      throw new CommandFailure(
        `${errorText(error)}, after ${done} of ${plan.writes.length} writes: apply the file again to finish`,
      );
    });
  }
  const rows = plan.steps.map(({ kind, name, result, changes }) => [kind, name, result, changes.join('; ')]);
  await call.printer.print(listView(['KIND', 'NAME', 'RESULT', 'CHANGES'], rows, () => plan.steps));
  for (const { text } of plan.warnings) call.io.err(`Warning: ${text}.\n`);
  if (call.flags['dry-run']) call.io.err('This was a dry run, so nothing was written.\n');
  const status = await client.api.authStatus(client.options(call.signal)).catch(() => undefined);
  if (status?.enabled === false)
    call.io.err(
      'Warning: users are off, so everybody may do everything. Add the user root, and run auth enable.\n',
    );
  requireRemovals(plan);
};

/** Throws if somebody who has left the file keeps access. */
function requireRemovals({ remaining }: AccessPlan): void {
  if (remaining.size === 0) return;

  const describe = ([name, roles]: [string, readonly string[]]) =>
    `${name} stays a user, with the role ${roles.join(' and ')} that no file gave: run user delete ${name}, or list ${name} in the file`;
  const lines = [
    'not all access that has left the file is gone:',
    ...[...remaining].map(describe),
    'Then apply the file again',
  ];
  throw new CommandFailure(lines.join('\n  '));
}

export async function readState({ api, options }: EtcdClient, signal: AbortSignal): Promise<AuthState> {
  const readAll = async <T>(names: readonly string[], read: (name: string) => Promise<T>) => {
    const found = new Map<string, T>();
    const left = names.values();
    await inParallel(CALLS_AT_A_TIME, async () => {
      for (const name of left) found.set(name, await read(name));
    });
    return new Map(names.map((name) => [name, found.get(name) as T]));
  };
  const { users } = await api.userList(options(signal)).catch((error) => {
    if (KvError.from(error).code !== 'PERMISSION_DENIED') throw error;
    throw new CommandFailure(
      `${errorText(error)}: comparing or applying an access file takes the role admin`,
    );
  });
  const { roles } = await api.roleList(options(signal));
  return {
    users: await readAll(
      users.filter((name) => !isGatewayUser(name)),
      async (name) => (await api.userGet({ name }, options(signal))).roles,
    ),
    roles: await readAll(roles, async (role) => (await api.roleGet({ role }, options(signal))).permissions),
  };
}

/** Throws if the file keeps no entry of the former one, as an empty or a wrong file does. A deleted user's password is gone for good. */
function refuseReplacement({ steps }: AccessPlan, file: string): void {
  const former = steps.filter(({ kind, result }) => kind !== 'role' && result !== 'created');
  const keepsAny = former.some(({ result }) => result === 'changed' || result === 'unchanged');
  if (former.length === 0 || keepsAny) return;
  const names = former.map(({ name }) => name).join(', ');
  throw new CommandFailure(
    `nothing was written, because ${file} would remove all that the former file has declared (${names}): if it is the right file, add --replace-all`,
  );
}

/** Throws if this command's own login could not apply another file afterwards. */
async function refuseLockout(call: ApplyCall, { demoted, document }: AccessPlan): Promise<void> {
  const spec = await call.spec();
  const { credentials } = spec;
  const claims = credentials && 'token' in credentials ? decodeClaims(credentials.token) : undefined;
  if (claims?.iss === undefined && demoted.size === 0) return;

  const user = await findOwnUser(call, spec);
  const issuer = document.issuers.find(
    ({ url, audience }) => url === claims?.iss && [claims.aud].flat().includes(audience),
  );
  const isAdminByRule = user === toRuleUser({ role: 'admin' });
  const isLost = isAdminByRule
    ? matchRule(issuer?.rules ?? [], claims ?? {})?.role !== 'admin'
    : demoted.has(user ?? '');
  const whose = isAdminByRule ? 'your token' : `your own user, ${user}`;
  if (isLost)
    throw new CommandFailure(
      `nothing was written, because the file would take the role admin from ${whose}: keep it, or have another admin apply the file`,
    );
}

/** Resolves with `undefined` while users are off. */
async function findOwnUser(call: ApplyCall, { credentials, cert }: ConnectSpec): Promise<string | undefined> {
  if (credentials && 'name' in credentials) return credentials.name;
  if (credentials)
    return (await (await call.connectRegistry()).send<CurrentUser>({ path: '/v1/auth/user' })).body.user;
  return cert === ''
    ? undefined
    : new X509Certificate(await readFile(cert)).subject.match(/(?<=^CN=).*/gm)?.at(-1);
}

function decodeClaims(token: string): { readonly iss?: unknown; readonly aud?: unknown } | undefined {
  return orElse(() => JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()), undefined);
}
