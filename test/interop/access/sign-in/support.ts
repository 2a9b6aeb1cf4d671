/** Runs `musterd` as the administrator and as other users would. */
import { once } from 'node:events';
import { globSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { applyAccess } from '../../../support/access.ts';
import { Child } from '../../../support/child.ts';
import { awaitOutput, NO_PROXY_VARIABLES } from '../../../support/musterd-proxy.ts';
import { MUSTERD } from '../../../support/programs.ts';
import { PASSWORD } from '../../../support/users.ts';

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
export const applyAsRoot = (endpoint: string, access: string | object, ...flags: string[]) =>
  applyAccess(endpoint, access, `--user=root:${PASSWORD}`, ...flags);

export const describeIssuer = ({ url, ca }: { url: string; ca: string }) => ({
  url,
  ca,
  audience: 'muster',
  // This provider gives a refresh token only with `offline_access`.
  scopes: ['email', 'groups', 'offline_access'],
  rules: [
    { claim: 'groups', value: 'sre', role: 'operator' },
    { claim: 'email', value: 'bob@example.com', role: 'viewer' },
  ],
});

/** Returns the code blocks under a heading of the reference, with each key of `replacements` replaced by its value. */
export function readRecipe(heading: string, replacements: Readonly<Record<string, string>>): string[] {
  const page = readFileSync(new URL('../../../../docs/reference/access.md', import.meta.url), 'utf8');
  let section = page.split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`)) ?? '';
  for (const [text, replacement] of Object.entries(replacements))
    section = section.replaceAll(text, replacement);
  return [...section.matchAll(/^```\w+\n(.*?)^```/gms)].map(([, block]) => block as string);
}

/** Runs `musterd login`, lets `visit` act as the person's browser, and resolves as `awaitEnd` does. */
export async function logInWith(
  visit: (url: string) => Promise<unknown>,
  env: NodeJS.ProcessEnv,
  ...flags: string[]
): Promise<string> {
  const child = startMusterd(['login', '--no-browser', ...flags], env);
  await visit((await awaitOutput(child, /http\S+(?=\n)/))[0]);
  return awaitEnd(child);
}

/** Makes the login of `musterd login` as old as it would be after the machine has slept. */
export function sleepOverExpiry(env: { readonly XDG_CONFIG_HOME: string }): void {
  const [file = ''] = globSync(join(env.XDG_CONFIG_HOME, 'muster/logins/*/login.json'));
  writeFileSync(`${file}.new`, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), askedAtMs: 0 }));
  renameSync(`${file}.new`, file);
}
