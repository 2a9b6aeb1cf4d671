/** Selects the registry and the credentials for `run` and `url` from flags, environment and project. */
import { resolve } from 'node:path';
import { DEFAULT_NAMESPACE, servicesPrefix } from '@muster/contract';
import { type Client, type ConnectOptions, connect, MusterError } from '@muster/sdk';
import { findRegistry } from '@muster/sdk/project';
import { Failure } from './failure.ts';
import { endpoints, foreignRegistryText } from './project.ts';

/** Each stands for the variable of its name, such as MUSTER_CACERT. */
export const REGISTRY_FLAGS = {
  user: { type: 'string' },
  'password-file': { type: 'string' },
  cacert: { type: 'string' },
  cert: { type: 'string' },
  key: { type: 'string' },
  help: { type: 'boolean', short: 'h' },
} as const;

const REGISTRY_HELP = `
MUSTER_ENDPOINTS selects the registry. Credentials come from MUSTER_USER and related variables, or from flags:
  --user NAME             The user, where the registry has users. Its password is in MUSTER_PASSWORD.
  --password-file FILE    The password is in this file instead.
  --cacert FILE           The authority that signed the registry's certificate.
  --cert FILE --key FILE  The certificate that the registry asks for.`;

type Parsed = { readonly values: { readonly help?: boolean | undefined } };

/** Parses the arguments, or fails with the usage text. `help` describes the command's own flags. */
export function parsedBy<T extends Parsed>(usage: string, help: string, parse: () => T): T {
  let parsed: T;
  try {
    parsed = parse();
  } catch (error) {
    throw new Failure(`${(error as Error).message}\n${usage}`, 2);
  }
  if (parsed.values.help) throw new Failure(`${usage}\n${help}${REGISTRY_HELP}`, 0);
  return parsed;
}

/** The registry would refuse an invalid name too, but only after the program has started. */
export function checkServiceName(name: string): void {
  if (/^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/.test(name)) return;
  const expected =
    'letters, digits, dots, dashes and underscores, the first of them a letter or a digit, and at most 128';
  throw new Failure(`"${name}" cannot be the name of a service: expected ${expected}`, 2);
}

type RegistryFlags = { readonly [name in Exclude<keyof typeof REGISTRY_FLAGS, 'help'>]?: string };

export type Registry = {
  /** Returns the current URLs. The project's registry may restart on another port. */
  readonly members: () => readonly string[];
  /** Returns an error message if another project has taken the registry's port. */
  readonly foreign: () => string | undefined;
  /** Says whose registry it is, if it is another project's. */
  readonly notice: string | undefined;
  readonly muster: Client;
};

/** Connects to the registry. The flags are copied into the environment, so that child programs use them too. */
export async function openRegistry(flags: RegistryFlags, options: ConnectOptions = {}): Promise<Registry> {
  const { env } = process;
  if (flags.user !== undefined) {
    delete env.MUSTER_TOKEN;
    delete env.MUSTER_TOKEN_FILE;
    // A password in `name:password` takes precedence.
    if (flags.user.includes(':')) delete env.MUSTER_PASSWORD;
    env.MUSTER_USER = flags.user;
  }
  if (flags['password-file'] !== undefined) delete env.MUSTER_PASSWORD;
  for (const name of ['password-file', 'cacert', 'cert', 'key'] as const) {
    const path = flags[name];
    if (path !== undefined) env[`MUSTER_${name.toUpperCase().replace('-', '_')}`] = resolve(path);
  }
  const found = findRegistry(env);
  const members = () => endpoints(found);
  const foreign = () => foreignRegistryText(found);
  try {
    const muster = connect(options);
    // If the port is another project's, leave child programs to find the registry themselves.
    if (!foreign()) env.MUSTER_ENDPOINTS = members().join(',');
    return { members, foreign, notice: found.notice, muster };
  } catch (error) {
    if (error instanceof MusterError) throw new Failure(error.message, 2);
    throw error;
  }
}

type Permission = 'read' | 'readwrite';

/** Checks that the client has a permission on a service, without changing anything. Rejects if it does not. */
export async function checkPermission(
  muster: Client,
  service: string,
  permission: Permission,
  timeout: number,
): Promise<void> {
  const key = formatServiceKeys(service);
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
export async function refusalText(
  error: unknown,
  service: string,
  permission: Permission,
): Promise<string | undefined> {
  const user = process.env.MUSTER_USER?.replace(/:.*/s, '') ?? '';
  const who = user === '' ? 'this token' : `user ${user}`;
  switch (error instanceof MusterError ? error.code : '') {
    case 'USER_EMPTY':
      return `the registry wants a login: set ${LOGIN}`;
    case 'AUTH_FAILED':
    case 'AUTH_NO_PASSWORD_USER':
      return `the registry does not know user ${user} with this password: check ${LOGIN}`;
    case 'INVALID_AUTH_TOKEN':
      return `the registry refuses this token, which may have expired: set MUSTER_TOKEN to a new one, or ${LOGIN}`;
    case 'PERMISSION_DENIED':
      return (
        `${who} has no role with the permission ${permission} on ${formatServiceKeys(service)}, which root can grant: ` +
        `musterd ctl role grant-permission ROLE ${permission} ${formatServiceKeys(service)} --prefix`
      );
    case 'DEADLINE':
    case 'CONNECTION_LOST':
    case 'CONNECT_FAILED':
      return certificateText();
    default:
      return undefined;
  }
}

/** Diagnoses TLS problems. The probe uses a dummy token, because a login that times out hides its cause. */
async function certificateText(): Promise<string | undefined> {
  const { MUSTER_ENDPOINTS: members = '', MUSTER_CERT: own } = process.env;
  if (!members.includes('https:')) return undefined;
  await using client = connect({ auth: { token: 'none' } });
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

/** The key prefix of services in the default namespace, which `connect()` uses. */
const SERVICES = servicesPrefix(DEFAULT_NAMESPACE);

function formatServiceKeys(service: string): string {
  return servicesPrefix(DEFAULT_NAMESPACE, service);
}

/** Lists the services among the first 1000 keys. Returns none if that fails, such as for lack of permission. */
export async function firstServices(muster: Client, timeout: number): Promise<readonly string[]> {
  try {
    const { items } = await muster.kv.list({ prefix: SERVICES }, { keysOnly: true, pageSize: 1000, timeout });
    return [...new Set(items.map(({ key }) => String(key).slice(SERVICES.length).replace(/\/.*/s, '')))];
  } catch {
    return [];
  }
}
