import { unless } from '@muster/contract';
import { parseLogin } from '../../client/connect.ts';
import { bool, string } from '../../flags/flag.ts';
import { type VerbCall, verb } from '../../parser/command.ts';
import { doneView } from '../../print/header.ts';
import type { OutputParts } from '../../print/printer.ts';
import { badArgs, CommandFailure, onlyArg } from '../../process/failure.ts';
import type { Io } from '../../process/io.ts';
import { firstLine, readPassword } from '../../process/password-prompt.ts';
import { namesView, roleText, userView } from './views.ts';

const NO_PASSWORD =
  'was created without a password, and cannot get one. Let it log in with a certificate or a token. Or run `user delete` and `user add`, and give it its roles again, as `access apply` does.';

export const USER_VERBS = [
  verb({
    name: 'add',
    summary: 'Adds a new user',
    usage: 'USER[:PASSWORD]',
    flags: {
      interactive: bool('Read password from stdin instead of interactive terminal', true),
      'new-user-password': string('Supply password from the command line flag'),
      'no-password': bool('Create a user without password (CN based auth only)'),
    },
    /** The password comes with the name, by flag, as a line of the input, or is typed twice. */
    async run(call) {
      const { args, flags, io } = call;
      const given = onlyArg(args, 'user add command requires user name as its argument');
      const login = flags['no-password']
        ? { name: given, password: '' }
        : parseLogin(given, flags['new-user-password']);
      if (given !== '' && login?.name === '') throw badArgs('empty user name is not allowed');
      const { name, password } = login ?? {
        name: given,
        password: await newPassword(given, flags.interactive, io),
      };
      const request = { name, password, ...(flags['no-password'] && { noPassword: true }) };
      const result = await call.send((api, options) => api.userAdd(request, options));
      return doneView(`User ${name} created\n`, 'AuthUserAddResponse', result);
    },
  }),
  verb({
    name: 'delete',
    summary: 'Deletes a user',
    usage: 'USER',
    async run(call) {
      const name = onlyArg(call.args, 'user delete command requires user name as its argument');
      const result = await call.send((api, options) => api.userDelete({ name }, options));
      return doneView(`User ${name} deleted\n`, 'AuthUserDeleteResponse', result);
    },
  }),
  verb({
    name: 'get',
    summary: 'Gets detailed information of a user',
    usage: 'USER',
    flags: { detail: bool('Show permissions of roles granted to the user') },
    async run(call) {
      const name = onlyArg(call.args, 'user get command requires user name as its argument');
      const { api, options } = await call.connect();
      const result = await api.userGet({ name }, options(call.signal));
      if (!call.flags.detail) return userView(name, result);
      const roles: OutputParts[] = [];
      for (const role of result.roles) {
        roles.push([
          '\n',
          ...roleText(role, (await api.roleGet({ role }, options(call.signal))).permissions),
        ]);
      }
      return {
        ...userView(name, result),
        simple: () => [`User: ${name}\n`, ...roles.flat()],
      };
    },
  }),
  verb({
    name: 'grant-role',
    summary: 'Grants a role to a user',
    usage: 'USER ROLE',
    async run(call) {
      const [user, role] = pair(call, 'user grant command requires user name and role name as its argument');
      const result = await call.send((api, options) => api.userGrantRole({ user, role }, options));
      const line = `Role ${role} is granted to user ${user}\n`;
      return doneView(line, 'AuthUserGrantRoleResponse', result);
    },
  }),
  verb({
    name: 'list',
    summary: 'Lists all users',
    async run(call) {
      if (call.args.length > 0) throw badArgs('user list command requires no arguments');
      const result = await call.send((api, options) => api.userList(options));
      return namesView('users', result, result.users);
    },
  }),
  verb({
    name: 'passwd',
    summary: 'Changes password of user',
    usage: 'USER',
    flags: {
      interactive: bool('If true, read password from stdin instead of interactive terminal', true),
    },
    async run(call) {
      const name = onlyArg(call.args, 'user passwd command requires user name as its argument');
      const password = await newPassword(name, call.flags.interactive, call.io);
      const result = await call.send((api, options) =>
        unless('INVALID_AUTH_MANAGEMENT', api.userChangePassword({ name, password }, options)),
      );
      if (!result) throw new CommandFailure(`${name} ${NO_PASSWORD}`);
      return doneView('Password updated\n', 'AuthUserChangePasswordResponse', result);
    },
  }),
  verb({
    name: 'revoke-role',
    summary: 'Revokes a role from a user',
    usage: 'USER ROLE',
    async run(call) {
      const [name, role] = pair(call, 'user revoke-role requires user name and role name as its argument');
      const result = await call.send((api, options) => api.userRevokeRole({ name, role }, options));
      const line = `Role ${role} is revoked from user ${name}\n`;
      return doneView(line, 'AuthUserRevokeRoleResponse', result);
    },
  }),
];

async function newPassword(name: string, interactive: boolean, io: Io): Promise<string> {
  if (!interactive) return firstLine(io);
  const password = await readPassword(`Password of ${name}: `, io);
  const again = await readPassword(`Type password of ${name} again for confirmation: `, io);
  if (password !== again) throw badArgs('given passwords are different');
  return password;
}

function pair({ args }: Pick<VerbCall, 'args'>, otherwise: string): readonly [string, string] {
  if (args.length !== 2) throw badArgs(otherwise);
  return args as readonly [string, string];
}
