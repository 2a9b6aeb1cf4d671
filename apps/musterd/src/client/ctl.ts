import { credentialsFrom, readPassword, reloading } from '@muster/base';
import { CommandFailure } from '@muster/cli/command-line';
import { main } from '@muster/cli/main';
import { isLoopback, parseUrlPort } from '@muster/contract';
import { readTextFile } from '@muster/files';
import { type DefaultRegistry, findHolder, findRegistry } from '@muster/sdk/project';
import { dropInheritedLogin, useLogin } from './login-store.ts';
import { describeForeign, endpoints } from './project.ts';

const LOGIN = ['user', 'password', 'token'] as const;
/** Settings that belong together. If a flag or a variable of `ctl` sets one, `MUSTER_*` is ignored for its group. */
const GROUPS = [['endpoints'], LOGIN, ['cacert'], ['cert', 'key'], ['allow-cleartext-password']] as const;

const toVariable = (flag: string) => flag.toUpperCase().replaceAll('-', '_');

/** Runs `musterd ctl`, with defaults from the project's registry and the `MUSTER_*` variables. */
export async function ctl(args: readonly string[]): Promise<void> {
  dropInheritedLogin(process.env);
  const env = { ...process.env };
  const registry = findRegistry(process.env);
  const password = secret('MUSTER_PASSWORD');
  const token = secret('MUSTER_TOKEN');
  const own: Record<string, string | undefined> = {
    ...env,
    MUSTER_ENDPOINTS: endpoints(registry).join(','),
    MUSTER_PASSWORD: password(),
    MUSTER_TOKEN: token(),
  };
  for (const group of GROUPS) {
    if (group.some((name) => isNamed(name, args, env))) continue;
    for (const name of group) env[`MUSTERCTL_${toVariable(name)}`] = own[`MUSTER_${toVariable(name)}`];
  }
  // Shell completion needs a one-word command: `alias musterctl='musterd ctl'`.
  env.MUSTERCTL_NAME = args[0] === 'completion' ? 'musterctl' : 'musterd ctl';
  process.noDeprecation = true;
  // `main` reads `process.argv`.
  process.argv.splice(2, process.argv.length, ...args);
  const guard = {
    onOpen: () => checkOwner(registry),
    refusal: (url: string) => describeForeign(registry, [url]),
  };
  const isLoginNamed = LOGIN.some((name) => isNamed(name, args, process.env));
  const credentials = isLoginNamed ? undefined : credentialsFrom(env.MUSTER_USER, password, token);
  await main(env, isNamed('endpoints', args, process.env) ? undefined : guard, credentials, findLogin);
}

/** Runs `ctl doctor`, and tells it if the registry is one that plain `musterd` serves for a project on this machine. */
export function runDoctor(args: readonly string[]): Promise<void> {
  const isOfProject = (url: string) => isLoopback(url) && findHolder(parseUrlPort(url) ?? 0) !== undefined;
  const isDevelopment = !isNamed('endpoints', args, process.env) && endpoints().every(isOfProject);
  return ctl(['doctor', ...(isDevelopment ? ['--development'] : []), ...args]);
}

async function findLogin(members: readonly string[]) {
  const file = await useLogin(members);
  return credentialsFrom(undefined, () => undefined, secret('MUSTER_TOKEN', { MUSTER_TOKEN_FILE: file }, 1));
}

const secret = (name: string, env = process.env, exitCode = 2) =>
  reloading(() => readPassword(env, name, readTextFile, (text) => new CommandFailure(text, exitCode)));

/** Refuses to use another project's registry, unless the user has named it. */
function checkOwner(registry: DefaultRegistry): void {
  const foreign = describeForeign(registry);
  if (foreign) throw new Error(foreign);
}

function isNamed(name: string, args: readonly string[], env: NodeJS.ProcessEnv): boolean {
  const variable = toVariable(name);
  if (env[`ETCDCTL_${variable}`] || env[`MUSTERCTL_${variable}`]) return true;
  return args.some((arg) => arg === `--${name}` || arg.startsWith(`--${name}=`));
}
