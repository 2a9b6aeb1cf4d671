import { rawBytes } from '@muster/base';
import type { PermissionType } from '@muster/kv';
import { parseKeyRange, type RequestRange } from '../../client/key-range.ts';
import { bool, type FlagValues } from '../../flags/flag.ts';
import { verb } from '../../parser/command.ts';
import { doneView } from '../../print/header.ts';
import type { OutputParts } from '../../print/printer.ts';
import { badArgs, onlyArg } from '../../process/failure.ts';
import { namesView, rangeText, roleView } from './views.ts';

const PERMISSION_FLAGS = {
  'from-key': bool('keys that are greater than or equal to the given key using byte compare'),
  prefix: bool('keys with the given prefix'),
};

export const ROLE_VERBS = [
  verb({
    name: 'add',
    summary: 'Adds a new role',
    usage: 'ROLE',
    async run(call) {
      const name = roleName(call.args, 'add');
      const result = await call.send((api, options) => api.roleAdd({ name }, options));
      return doneView(`Role ${name} created\n`, 'AuthRoleAddResponse', result);
    },
  }),
  verb({
    name: 'delete',
    summary: 'Deletes a role',
    usage: 'ROLE',
    async run(call) {
      const role = roleName(call.args, 'delete');
      const result = await call.send((api, options) => api.roleDelete({ role }, options));
      return doneView(`Role ${role} deleted\n`, 'AuthRoleDeleteResponse', result);
    },
  }),
  verb({
    name: 'get',
    summary: 'Gets detailed information of a role',
    usage: 'ROLE',
    async run(call) {
      const role = roleName(call.args, 'get');
      return roleView(role, await call.send((api, options) => api.roleGet({ role }, options)));
    },
  }),
  verb({
    name: 'grant-permission',
    summary: 'Grants a key to a role',
    usage: 'ROLE PERMISSION_TYPE KEY [RANGE_END]',
    flags: PERMISSION_FLAGS,
    async run(call) {
      const [name, kind, ...range] = call.args;
      if (name === undefined || kind === undefined || range.length === 0) {
        throw badArgs(
          'role grant command requires role name, permission type, and key [endkey] as its argument',
        );
      }
      const type = kind.toLowerCase();
      if (!isPermissionType(type)) throw badArgs(`invalid permission type: ${kind}`);
      const permission = { type, ...permissionRange(range, call.flags) };
      const result = await call.send((api, options) =>
        api.roleGrantPermission({ name, permission }, options),
      );
      return doneView(`Role ${name} updated\n`, 'AuthRoleGrantPermissionResponse', result);
    },
  }),
  verb({
    name: 'list',
    summary: 'Lists all roles',
    async run(call) {
      if (call.args.length > 0) throw badArgs('role list command requires no arguments');
      const result = await call.send((api, options) => api.roleList(options));
      return namesView('roles', result, result.roles);
    },
  }),
  verb({
    name: 'revoke-permission',
    summary: 'Revokes a key from a role',
    usage: 'ROLE KEY [RANGE_END]',
    flags: PERMISSION_FLAGS,
    async run(call) {
      const [role, ...range] = call.args;
      if (role === undefined || range.length === 0) {
        throw badArgs('role revoke-permission command requires role name and key [endkey] as its argument');
      }
      const { key, rangeEnd } = permissionRange(range, call.flags);
      const request = { role, key, ...(rangeEnd && { rangeEnd }) };
      const result = await call.send((api, options) => api.roleRevokePermission(request, options));
      const view = doneView('', 'AuthRoleRevokePermissionResponse', result);
      const shown = rangeText(rawBytes(range[0] as string), rangeEnd, false);
      const text: OutputParts = [
        `Permission of ${rangeEnd ? 'range' : 'key'} `,
        ...shown,
        ` is revoked from role ${role}\n`,
      ];
      return { ...view, simple: () => text };
    },
  }),
];

function roleName(args: readonly string[], action: string): string {
  return onlyArg(args, `role ${action} command requires role name as its argument`);
}

function isPermissionType(text: string): text is PermissionType {
  return text === 'read' || text === 'write' || text === 'readwrite';
}

/** etcdctl words these errors differently here than for `get` and `del`. */
function permissionRange(args: readonly string[], flags: FlagValues<typeof PERMISSION_FLAGS>): RequestRange {
  const [, end] = args;
  if (flags.prefix && flags['from-key'])
    throw badArgs('--from-key and --prefix flags are mutually exclusive');
  if (end !== undefined && flags.prefix) throw badArgs('unexpected endkey argument with --prefix flag');
  if (end !== undefined && flags['from-key'])
    throw badArgs('unexpected endkey argument with --from-key flag');
  return parseKeyRange(args, flags);
}
