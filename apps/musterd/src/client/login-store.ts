/**
 * The logins of `musterd login`. Each has a folder with `login.json`, and with the ID token alone in `token`, so that
 * clients follow it as they follow a pod's MUSTER_TOKEN_FILE.
 */

import { mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { orElse, printableLines } from '@muster/base';
import type { SignIn } from '@muster/sign-in';
import { readJson } from './project.ts';

/** The tokens go only to `endpoints`. */
type SavedLogin = SignIn & { readonly name: string; readonly endpoints: readonly string[] };

/** The shares of a token's lifetime after which a command renews it. A short command thus never exits amid a renewal. */
const RENEW_AFTER = { atStart: 1 / 2, later: 2 / 3 };
const LOOK_EVERY_MS = 500;
const RETRY_MS = 5_000;
/** A renewal takes at most 10 s, so the holder of an older lock has died. */
const LOCK_STALE_MS = 15_000;

function getLoginsFolder(): string {
  const { XDG_CONFIG_HOME, APPDATA } = process.env;
  return join(XDG_CONFIG_HOME || APPDATA || join(homedir(), '.config'), 'muster', 'logins');
}

const readLogin = (folder: string) => readJson<SavedLogin>(join(folder, 'login.json'));
const normalize = (url: string) => orElse(() => new URL(url).href, url);
const isPast = (login: SavedLogin, share: number) => Date.now() >= login.askedAtMs + login.lifetimeMs * share;

/** Lists the logins that were made for `some` or for `every` one of these members. */
export function findLogins(endpoints: readonly string[], match: 'some' | 'every') {
  const folders = orElse(
    () => readdirSync(getLoginsFolder()).map((name) => join(getLoginsFolder(), name)),
    [],
  );
  return folders.flatMap((folder) => {
    const login = readLogin(folder);
    const isKnown = (url: string) => login?.endpoints?.map(normalize).includes(normalize(url));
    return login && endpoints.length > 0 && endpoints[match](isKnown) ? [{ folder, login }] : [];
  });
}

/** Stores a new login in the place of any earlier one at these members. Commands that are running go on with it. */
export async function saveLogin(login: SavedLogin): Promise<void> {
  // Every command loads this file, and only `login` needs the module.
  const { createHash } = process.getBuiltinModule('node:crypto');
  const name = createHash('sha256').update(login.endpoints.map(normalize).sort().join()).digest('hex');
  const folder = join(getLoginsFolder(), name.slice(0, 32));
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  await withLock(folder, async () => writeLogin(folder, login));
  for (const other of findLogins(login.endpoints, 'some'))
    if (other.folder !== folder) await removeLogin(other.folder);
}

/** Resolves with the login as it was last. */
export function removeLogin(folder: string): Promise<SavedLogin | undefined> {
  return withLock(folder, async () => {
    const login = readLogin(folder);
    rmSync(folder, { recursive: true, force: true });
    return login;
  });
}

function writeLogin(folder: string, login: SavedLogin): void {
  for (const [name, text] of Object.entries({ token: login.token, 'login.json': JSON.stringify(login) })) {
    writeFileSync(join(folder, 'next'), text, { mode: 0o600 });
    renameSync(join(folder, 'next'), join(folder, name));
  }
}

/** Keeps other commands out, because an issuer may end a login whose refresh token is used twice. */
async function withLock<T>(folder: string, work: () => Promise<T>): Promise<T> {
  const lock = `${folder}.lock`;
  for (let tries = 1; ; tries++) {
    try {
      writeFileSync(lock, '', { flag: 'wx', mode: 0o600 });
      return await work().finally(() => rmSync(lock, { force: true }));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
    if (tries === 60) say('waiting for another command that is renewing the login');
    const ageMs = Date.now() - (statSync(lock, { throwIfNoEntry: false })?.mtimeMs ?? Date.now());
    if (Math.abs(ageMs) > LOCK_STALE_MS) rmSync(lock, { force: true });
    await pause(50);
  }
}

const say = (text: string) => void process.stderr.write(`musterd: ${printableLines(text)}\n`);

/** Renews the token if `share` of its lifetime is over. Resolves with false if that has failed, and rejects if no valid token is left. */
async function renewLogin(folder: string, share: number): Promise<boolean> {
  const isDue = (login?: SavedLogin): login is SavedLogin =>
    login?.refreshToken !== undefined && isPast(login, share);
  const refresh = async () => {
    // Another command may have done it meanwhile.
    const login = readLogin(folder);
    if (!isDue(login)) return;
    const next = await (await import('@muster/sign-in')).refreshSignIn(login);
    writeLogin(folder, { ...login, ...(next ?? { refreshToken: undefined }) });
  };
  const error =
    isDue(readLogin(folder)) && (await withLock(folder, refresh).catch((thrown: Error) => thrown));
  const login = readLogin(folder);
  if (login && !isPast(login, 1)) return !error;
  if (error) throw new Error(`your login has expired, and cannot be renewed now. ${error.message}`);
  throw new Error('your login has ended: run `musterd login`, or `musterd logout` to do without');
}

/** A program under `musterd run` inherits a login's file. A command in it may name another registry, so it looks anew. */
export function dropInheritedLogin(env: NodeJS.ProcessEnv): void {
  const { MUSTER_TOKEN_FILE: file } = env;
  if (file && dirname(dirname(file)) === orElse(getLoginsFolder, '')) delete env.MUSTER_TOKEN_FILE;
}

/** Names the variable with credentials that take precedence over a login, if one is set. */
export function findOtherCredentials(env: NodeJS.ProcessEnv): string | undefined {
  return ['MUSTER_USER', 'MUSTER_TOKEN', 'MUSTER_TOKEN_FILE', 'MUSTER_CERT'].find((name) => env[name]);
}

/**
 * Resolves with the token file of the login for all of these members, and keeps it valid while this process runs. Rejects
 * if the login has ended. If it ends later, that is reported on standard error.
 */
export async function useLogin(endpoints: readonly string[]): Promise<string | undefined> {
  const [found] = findLogins(endpoints, 'every');
  if (!found) return undefined;
  await renewLogin(found.folder, RENEW_AFTER.atStart);
  void keepRenewing(found.folder);
  return join(found.folder, 'token');
}

/** It polls, because a timer stands still while a laptop sleeps, and a new `musterd login` may mend an ended login. */
async function keepRenewing(folder: string): Promise<never> {
  // A process that outlives a short command loads the renewal's code now, before an upgrade can replace it. A renewal reports a failure.
  await pause(LOOK_EVERY_MS, undefined, { ref: false });
  await import('@muster/sign-in').catch(() => {});

  let reported: string | undefined;
  for (let isWell = true; ;) {
    await pause(isWell ? LOOK_EVERY_MS : RETRY_MS, undefined, { ref: false });
    isWell = await renewLogin(folder, RENEW_AFTER.later).catch(({ message }: Error) => {
      if (message !== reported) say(message);
      reported = message;
      return false;
    });
    if (isWell) reported = undefined;
  }
}
