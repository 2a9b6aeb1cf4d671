/** Selects the registry and the credentials for `run`, `proxy` and `url` from flags, environment and project. */
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { bool, CommandFailure, groupFlags, string } from '@muster/cli/command-line';
import { DEFAULT_NAMESPACE, toLaneNamespace } from '@muster/contract';
import { MusterError } from '@muster/contract/client';
import type { Client } from '@muster/sdk';
import { type CoreOptions, connectCommand } from '@muster/sdk/environment-client';
import { type DefaultRegistry, findRegistry } from '@muster/sdk/project';
import { servicesPrefix } from '@muster/services';
import { dropInheritedLogin, findOtherCredentials, useLogin } from './login-store.ts';
import { describeForeign, endpoints } from './project.ts';

const FILE = { file: true };
const LOGIN_FLAGS = ['user', 'password-file', 'allow-cleartext-password'] as const;

/** Each stands for the variable of its name, such as MUSTER_CACERT. */
export const REGISTRY_FLAGS = groupFlags(
  {
    user: string(
      'The user. Its password is in MUSTER_PASSWORD. Without credentials, `musterd login` counts.',
    ),
    'password-file': string('The password is in this file instead.'),
    'allow-cleartext-password': bool('Sends a password or a token to another host even without TLS.'),
    cacert: string("The file of the authority that signed the registry's certificate.", '', FILE),
    cert: string('The file of the certificate that the registry asks for.', '', FILE),
    key: string("The file of that certificate's key.", '', FILE),
  },
  { 'Logging in to the registry of MUSTER_ENDPOINTS': [...LOGIN_FLAGS, 'cacert', 'cert', 'key'] },
);

/** Names a client after the service for which it works. The map leaves out what follows that name. */
export const formatClientName = (name: string): string =>
  `${name} on ${hostname().slice(0, 40)}, process ${process.pid}`;

/** A registry, a client of it, and the variables by which child programs reach it. */
export type Reached<Connected> = DefaultRegistry & Connected & { readonly env: NodeJS.ProcessEnv };

/** Connects to the registry with `connect`. The flags and the login are copied into `env`, so that child programs use them too. */
export async function reachRegistry<Connected extends object>(
  given: object,
  options: CoreOptions,
  env: NodeJS.ProcessEnv,
  connect: () => Connected,
): Promise<Reached<Connected>> {
  const flags = given as Record<keyof typeof REGISTRY_FLAGS, string>;
  if (options.namespace) env.MUSTER_NAMESPACE = options.namespace;
  if (flags['allow-cleartext-password']) env.MUSTER_ALLOW_CLEARTEXT_PASSWORD = 'true';
  if (flags.user) {
    delete env.MUSTER_TOKEN;
    delete env.MUSTER_TOKEN_FILE;
    // A password in `name:password` takes precedence.
    if (flags.user.includes(':')) delete env.MUSTER_PASSWORD;
    env.MUSTER_USER = flags.user;
  }
  if (flags['password-file']) delete env.MUSTER_PASSWORD;
  for (const name of ['password-file', 'cacert', 'cert', 'key'] as const) {
    const path = flags[name];
    if (path) env[`MUSTER_${name.toUpperCase().replace('-', '_')}`] = resolve(path);
  }
  const registry = findRegistry(env);
  dropInheritedLogin(env);
  const mayUseLogin = !findOtherCredentials(env) && !options.auth && !describeForeign(registry);
  const file =
    mayUseLogin &&
    (await useLogin(endpoints(registry)).catch((error) => Promise.reject(new CommandFailure(error.message))));
  if (file) env.MUSTER_TOKEN_FILE = file;
  try {
    const client = connectIn(env, connect);
    handOnEndpoints(registry, env);
    return { ...registry, ...client, env };
  } catch (error) {
    if (error instanceof MusterError) throw new CommandFailure(error.message, 2);
    throw error;
  }
}

/** Tells child programs where the registry is. If the port is another project's, they must find the registry themselves. */
function handOnEndpoints(registry: DefaultRegistry, env: NodeJS.ProcessEnv): void {
  if (describeForeign(registry)) return;
  env.MUSTER_ENDPOINTS = endpoints(registry).join(',');
  if (registry.isGuessed) env.MUSTER_GUESSED_ENDPOINTS = env.MUSTER_ENDPOINTS;
}

/** Creates a client, which reads the variables only once, as if the process had the environment `env`. */
function connectIn<Connected>(env: NodeJS.ProcessEnv, connect: () => Connected): Connected {
  const own = process.env;
  try {
    process.env = env;
    return connect();
  } finally {
    process.env = own;
  }
}

type Permission = 'read' | 'readwrite';

/** Checks that the client has a permission on a service, without changing anything. Rejects if it does not. */
export async function checkPermission(
  { muster, env }: Reached<{ readonly muster: Client }>,
  service: string,
  permission: Permission,
  timeout: number,
): Promise<void> {
  const key = formatServiceKeys(service, permission, env);
  if (permission === 'read') {
    await muster.kv.list({ prefix: key }, { keysOnly: true, pageSize: 1, timeout });
    return;
  }
  // Permissions are checked for both branches, so use a condition that is never true.
  const never = [
    { key, exists: true },
    { key, exists: false },
  ];
  await muster.kv.txn({ if: never, then: [{ put: { key, value: '' } }] }, { timeout });
}

const PROBE_TIMEOUT_MS = 1_000;
const LOGIN =
  'MUSTER_USER and MUSTER_PASSWORD (or MUSTER_PASSWORD_FILE, or the flags --user and --password-file)';

/** Returns advice for a refused login, permission or certificate, and `undefined` for other errors. */
export async function describeRefusal(
  error: unknown,
  service: string,
  permission: Permission,
  env = process.env,
): Promise<string | undefined> {
  const keys = formatServiceKeys(service, permission, env);
  const user = env.MUSTER_USER?.replace(/:.*/s, '') ?? '';
  const who = user === '' ? 'this token' : `user ${user}`;
  const detail = error instanceof MusterError ? String(error.problem?.detail) : '';
  // Only the registry knows what is wrong with a certificate or an issuer's token.
  if (user === '' && /access file|^the token/.test(detail)) return detail;
  switch (error instanceof MusterError ? error.code : '') {
    case 'USER_EMPTY':
      return `the registry wants a login: set ${LOGIN}, or run \`musterd login\``;
    case 'AUTH_FAILED':
    case 'AUTH_NO_PASSWORD_USER':
      return `the registry does not know user ${user} with this password: check ${LOGIN}`;
    case 'INVALID_AUTH_TOKEN':
      return `the registry refuses this token, which may have expired (${(error as Error).message}): set MUSTER_TOKEN to a new one, or ${LOGIN}, or run \`musterd login\``;
    case 'PERMISSION_DENIED':
      if (/lanes are off/.test((error as Error).message)) return (error as Error).message;
      return (
        `${who} has no role with the permission ${permission} on ${keys}, which root can grant: ` +
        `musterd ctl role grant-permission ROLE ${permission} ${keys} --prefix${/, or to add to the access file .*/.exec(detail)?.[0].replace('to add to', 'in') ?? ''}`
      );
    case 'DEADLINE':
    case 'CONNECTION_LOST':
    case 'CONNECT_FAILED':
      return describeTlsFailure(env);
    default:
      return undefined;
  }
}

/** Diagnoses TLS problems. The probe uses a dummy token, because a login that times out hides its cause. */
export async function describeTlsFailure(env = process.env): Promise<string | undefined> {
  const { MUSTER_ENDPOINTS: members = '', MUSTER_CERT: own } = env;
  if (!members.includes('https:')) return undefined;
  const options = { auth: { token: 'none' }, allowCleartextPassword: true };
  await using client = connectIn(env, () => connectCommand(options));
  try {
    await client.kv.get('none', { timeout: PROBE_TIMEOUT_MS });
    return undefined;
  } catch (error) {
    const code = String(((error as Error).cause as { readonly code?: unknown } | undefined)?.code);
    if (/SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)/.test(code)) {
      return `the registry's certificate is not trusted (${code}): MUSTER_CACERT, or --cacert, names the file of the authority that signed it`;
    }
    if (
      own ||
      !/CERTIFICATE_REQUIRED|HANDSHAKE_FAILURE|BAD_CERTIFICATE|ECONNRESET|UND_ERR_SOCKET/.test(code)
    ) {
      return undefined;
    }
    return `the registry hangs up (${code}), and may want a certificate of its clients: set MUSTER_CERT and MUSTER_KEY, or --cert and --key`;
  }
}

/** `openRegistry` has put the namespace into the environment. A program in a lane writes there, and reads the ordinary keys. */
function formatServiceKeys(service: string, permission: Permission = 'read', env = process.env): string {
  const { MUSTER_NAMESPACE: namespace, MUSTER_LANE: lane } = env;
  const written = (permission === 'readwrite' && lane) || undefined;
  return servicesPrefix(toLaneNamespace(namespace || DEFAULT_NAMESPACE, written), service);
}

/** Lists the services among the first 1000 keys. Returns none if that fails, such as for lack of permission. */
export async function listFirstServices(
  muster: Pick<Client, 'kv'>,
  timeout: number,
): Promise<readonly string[]> {
  const prefix = formatServiceKeys('*');
  try {
    const { items } = await muster.kv.list({ prefix }, { keysOnly: true, pageSize: 1000, timeout });
    return [...new Set(items.map(({ key }) => String(key).slice(prefix.length).replace(/\/.*/s, '')))];
  } catch {
    return [];
  }
}
