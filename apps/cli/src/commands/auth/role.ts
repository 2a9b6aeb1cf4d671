import { rawBytes } from '@muster/base';
import type { PermissionType } from '@muster/kv';
import { type KeyRange, parseKeyRange } from '../../client/key-range.ts';
import type { Run } from '../../parser/command.ts';
import { doneView } from '../../print/header.ts';
import type { Text } from '../../print/printer.ts';
import { badArgs, onlyArg } from '../../process/failure.ts';
import type { PERMISSION_FLAGS } from './definitions.ts';
import { namesView, rangeText, roleView } from './views.ts';

export const roleAdd: Run = async (call) => {
  const name = roleName(call.args, 'add');
  const result = await call.send((api, options) => api.roleAdd({ name }, options));
  await call.printer.print(doneView(`Role ${name} created\n`, 'AuthRoleAddResponse', result));
};

export const roleDelete: Run = async (call) => {
  const role = roleName(call.args, 'delete');
  const result = await call.send((api, options) => api.roleDelete({ role }, options));
  await call.printer.print(doneView(`Role ${role} deleted\n`, 'AuthRoleDeleteResponse', result));
};

export const roleGet: Run = async (call) => {
  const role = roleName(call.args, 'get');
  await call.printer.print(roleView(role, await call.send((api, options) => api.roleGet({ role }, options))));
};

export const roleList: Run = async (call) => {
  if (call.args.length > 0) throw badArgs('role list command requires no arguments');
  const result = await call.send((api, options) => api.roleList(options));
  await call.printer.print(namesView('roles', result, result.roles));
};

function roleName(args: readonly string[], action: string): string {
  return onlyArg(args, `role ${action} command requires role name as its argument`);
}

export const roleGrantPermission: Run<typeof PERMISSION_FLAGS> = async (call) => {
  const [name, kind, ...range] = call.args;
  if (name === undefined || kind === undefined || range.length === 0) {
    throw badArgs('role grant command requires role name, permission type, and key [endkey] as its argument');
  }
  const type = kind.toLowerCase();
  if (!isPermissionType(type)) throw badArgs(`invalid permission type: ${kind}`);
  const permission = { type, ...permissionRange(range, call.flags) };
  const result = await call.send((api, options) => api.roleGrantPermission({ name, permission }, options));
  await call.printer.print(doneView(`Role ${name} updated\n`, 'AuthRoleGrantPermissionResponse', result));
};

function isPermissionType(text: string): text is PermissionType {
  return text === 'read' || text === 'write' || text === 'readwrite';
}

export const roleRevokePermission: Run<typeof PERMISSION_FLAGS> = async (call) => {
  const [role, ...range] = call.args;
  if (role === undefined || range.length === 0) {
    throw badArgs('role revoke-permission command requires role name and key [endkey] as its argument');
  }
  const { key, rangeEnd } = permissionRange(range, call.flags);
  const request = { role, key, ...(rangeEnd && { rangeEnd }) };
  const result = await call.send((api, options) => api.roleRevokePermission(request, options));
  const view = doneView('', 'AuthRoleRevokePermissionResponse', result);
  const shown = rangeText(rawBytes(range[0] as string), rangeEnd, false);
  const text: Text = [
    `Permission of ${rangeEnd ? 'range' : 'key'} `,
    ...shown,
    ` is revoked from role ${role}\n`,
  ];
  await call.printer.print({ ...view, simple: () => text });
};

/** etcdctl words these errors differently here than for `get` and `del`. */
function permissionRange(
  args: readonly string[],
  flags: { readonly prefix: boolean; readonly 'from-key': boolean },
): KeyRange {
  const [, end] = args;
  if (flags.prefix && flags['from-key'])
    throw badArgs('--from-key and --prefix flags are mutually exclusive');
  if (end !== undefined && flags.prefix) throw badArgs('unexpected endkey argument with --prefix flag');
  if (end !== undefined && flags['from-key'])
    throw badArgs('unexpected endkey argument with --from-key flag');
  return parseKeyRange(args, flags);
}
