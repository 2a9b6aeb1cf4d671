import { parseLogin } from '../../client/connect.ts';
import type { Call, Run } from '../../parser/command.ts';
import { doneView } from '../../print/header.ts';
import type { Text } from '../../print/printer.ts';
import { badArgs, onlyArg } from '../../process/failure.ts';
import type { Io } from '../../process/io.ts';
import { firstLine, readPassword } from '../../process/password-prompt.ts';
import type { USER_ADD_FLAGS, USER_GET_FLAGS, USER_PASSWD_FLAGS } from './definitions.ts';
import { namesView, roleText, userView } from './views.ts';

/** The password comes with the name, by flag, as a line of the input, or is typed twice. */
export const userAdd: Run<typeof USER_ADD_FLAGS> = async (call) => {
  const { args, flags, io } = call;
  const given = onlyArg(args, 'user add command requires user name as its argument');
  const { name, password } = await newUser(given, flags, io);
  const request = { name, password, ...(flags['no-password'] && { noPassword: true }) };
  const result = await call.send((api, options) => api.userAdd(request, options));
  await call.printer.print(doneView(`User ${name} created\n`, 'AuthUserAddResponse', result));
};

async function newUser(
  given: string,
  flags: Parameters<typeof userAdd>[0]['flags'],
  io: Io,
): Promise<{ readonly name: string; readonly password: string }> {
  if (flags['no-password']) return { name: given, password: '' };
  const login = parseLogin(given, flags['new-user-password']);
  if (given !== '' && login?.name === '') throw badArgs('empty user name is not allowed');
  return login ?? { name: given, password: await newPassword(given, flags.interactive, io) };
}

async function newPassword(name: string, interactive: boolean, io: Io): Promise<string> {
  if (!interactive) return firstLine(io);
  const password = await readPassword(`Password of ${name}: `, io);
  const again = await readPassword(`Type password of ${name} again for confirmation: `, io);
  if (password !== again) throw badArgs('given passwords are different');
  return password;
}

export const userPasswd: Run<typeof USER_PASSWD_FLAGS> = async (call) => {
  const name = onlyArg(call.args, 'user passwd command requires user name as its argument');
  const password = await newPassword(name, call.flags.interactive, call.io);
  const result = await call.send((api, options) => api.userChangePassword({ name, password }, options));
  await call.printer.print(doneView('Password updated\n', 'AuthUserChangePasswordResponse', result));
};

export const userDelete: Run = async (call) => {
  const name = onlyArg(call.args, 'user delete command requires user name as its argument');
  const result = await call.send((api, options) => api.userDelete({ name }, options));
  await call.printer.print(doneView(`User ${name} deleted\n`, 'AuthUserDeleteResponse', result));
};

export const userGet: Run<typeof USER_GET_FLAGS> = async (call) => {
  const name = onlyArg(call.args, 'user get command requires user name as its argument');
  const { api, options } = await call.connect();
  const result = await api.userGet({ name }, options(call.signal));
  if (!call.flags.detail) return call.printer.print(userView(name, result));
  const roles: Text[] = [];
  for (const role of result.roles) {
    roles.push(['\n', ...roleText(role, (await api.roleGet({ role }, options(call.signal))).permissions)]);
  }
  await call.printer.print({ ...userView(name, result), simple: () => [`User: ${name}\n`, ...roles.flat()] });
};

export const userList: Run = async (call) => {
  if (call.args.length > 0) throw badArgs('user list command requires no arguments');
  const result = await call.send((api, options) => api.userList(options));
  await call.printer.print(namesView('users', result, result.users));
};

export const userGrantRole: Run = async (call) => {
  const [user, role] = pair(call, 'user grant command requires user name and role name as its argument');
  const result = await call.send((api, options) => api.userGrantRole({ user, role }, options));
  const line = `Role ${role} is granted to user ${user}\n`;
  await call.printer.print(doneView(line, 'AuthUserGrantRoleResponse', result));
};

export const userRevokeRole: Run = async (call) => {
  const [name, role] = pair(call, 'user revoke-role requires user name and role name as its argument');
  const result = await call.send((api, options) => api.userRevokeRole({ name, role }, options));
  const line = `Role ${role} is revoked from user ${name}\n`;
  await call.printer.print(doneView(line, 'AuthUserRevokeRoleResponse', result));
};

function pair({ args }: Pick<Call, 'args'>, otherwise: string): readonly [string, string] {
  if (args.length !== 2) throw badArgs(otherwise);
  return args as readonly [string, string];
}
