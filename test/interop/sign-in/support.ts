/** Runs `musterd` as the administrator and as other users would. */
import { once } from 'node:events';
import { applyAccess } from '../../support/access.ts';
import { Child } from '../../support/child.ts';
import { NO_PROXY_VARIABLES } from '../../support/musterd-proxy.ts';
import { MUSTERD } from '../../support/programs.ts';
import { PASSWORD } from '../../support/users.ts';

export const ROOT = { name: 'root', password: PASSWORD };

export function startMusterd(args: readonly string[], env: NodeJS.ProcessEnv): Child {
  return new Child(process.execPath, [MUSTERD, ...args], { env: { ...NO_PROXY_VARIABLES, ...env } });
}

/** Resolves with the exit status and all output, such as `0: OK\n`. */
export async function awaitEnd(child: Child): Promise<string> {
  const { process } = child;
  if (!process.stdout?.closed || !process.stderr?.closed) await once(process, 'close');
  return `${(await child.exited).replace('exit code ', '')}: ${child.output}`;
}

export const runMusterd = (args: readonly string[], env: NodeJS.ProcessEnv) =>
  awaitEnd(startMusterd(args, env));

/** Applies an access file as root, at a member or at etcd. */
export const applyAsRoot = (endpoint: string, access: object, ...flags: string[]) =>
  applyAccess(endpoint, access, `--user=root:${PASSWORD}`, ...flags);

export const describeIssuer = ({ url, ca }: { url: string; ca: string }) => ({
  url,
  ca,
  audience: 'muster',
  rules: [
    { claim: 'groups', value: 'sre', role: 'operator' },
    { claim: 'email', value: 'bob@example.com', role: 'viewer' },
  ],
});
