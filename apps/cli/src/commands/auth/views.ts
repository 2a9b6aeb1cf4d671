import { equalBytes, prefixEnd } from '@muster/base';
import type { Permission, WithHeader } from '@muster/kv';
import { type GoValue, goQuote, omitEmpty } from '../../print/go-text.ts';
import { headerFields, responseMessage } from '../../print/header.ts';
import type { OutputParts, PrintView } from '../../print/printer.ts';

const OPEN_ENDED = Uint8Array.of(0);
const PERMISSION_NUMBERS = { read: 0, write: 1, readwrite: 2 } as const;

export function userView(name: string, result: WithHeader<{ readonly roles: readonly string[] }>): PrintView {
  return {
    simple: () => [`User: ${name}\n`, ['Roles:', ...result.roles].join(' '), '\n'],
    fields: () => [headerFields(result.header), ...result.roles.map((role) => `"Role" : ${goQuote(role)}\n`)],
    message: () => responseMessage('AuthUserGetResponse', result.header, { roles: result.roles }),
  };
}

export function namesView(
  kind: 'users' | 'roles',
  result: WithHeader<unknown>,
  names: readonly string[],
): PrintView {
  const [message, label] =
    kind === 'users' ? ['AuthUserListResponse', 'User'] : ['AuthRoleListResponse', 'Role'];
  return {
    simple: () => names.map((name) => `${name}\n`),
    fields: () => [headerFields(result.header), ...names.map((name) => `"${label}" : ${goQuote(name)}\n`)],
    message: () => responseMessage(message, result.header, { [kind]: names }),
  };
}

export function roleView(
  name: string,
  result: WithHeader<{ readonly permissions: readonly Permission[] }>,
): PrintView {
  const { header, permissions } = result;
  return {
    simple: () => roleText(name, permissions),
    fields: () => [
      headerFields(header),
      ...permissions.map(
        (permission) =>
          `"PermType" : ${permission.type.toUpperCase()}\n"Key" : ${goQuote(permission.key)}\n` +
          `"RangeEnd" : ${goQuote(permission.rangeEnd ?? new Uint8Array())}\n`,
      ),
    ],
    message: () =>
      responseMessage('AuthRoleGetResponse', header, { perm: permissions.map(permissionFields) }),
  };
}

function permissionFields(permission: Permission): GoValue {
  return omitEmpty({
    permType: PERMISSION_NUMBERS[permission.type],
    key: permission.key,
    range_end: permission.rangeEnd,
  });
}

/** As `role get` and `user get --detail` list a role. */
export function roleText(name: string, permissions: readonly Permission[]): OutputParts {
  const lines = (types: readonly string[]) =>
    permissions
      .filter((permission) => types.includes(permission.type))
      .flatMap((permission) => ['\t', ...rangeText(permission.key, permission.rangeEnd, true), '\n']);
  return [
    `Role ${name}\n`,
    'KV Read:\n',
    ...lines(['read', 'readwrite']),
    'KV Write:\n',
    ...lines(['write', 'readwrite']),
  ];
}

/** `key`, `[a, b)` or `[a, <open ended>`; with the prefix that the range is. */
export function rangeText(
  key: Uint8Array,
  rangeEnd: Uint8Array | undefined,
  withPrefix: boolean,
): OutputParts {
  if (!rangeEnd || rangeEnd.length === 0) return [key];
  if (equalBytes(rangeEnd, OPEN_ENDED)) return ['[', key, ', <open ended>'];
  const isPrefix = withPrefix && equalBytes(prefixEnd(key), rangeEnd);
  return ['[', key, ', ', rangeEnd, ')', ...(isPrefix ? [' (prefix ', key, ')'] : [])];
}
