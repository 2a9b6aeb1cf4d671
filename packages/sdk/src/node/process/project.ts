/** Finds the registry that `musterd` runs for the current project. */

import { existsSync, lstatSync, readFileSync } from 'node:fs';
import { homedir, networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import { isLoopbackHost, orElse, withoutBrackets } from '@muster/base';

/** The file that `musterd` writes for a project. Without a `pid`, it has stopped and will try to reuse these URLs. */
export type ProjectNote = {
  readonly pid?: number;
  readonly urls: readonly string[];
  readonly proxyPort?: number | undefined;
};
export type Running = ProjectNote & { readonly pid: number };

/** The path is relative to the project's folder. */
export const NOTE_FILE = join('.muster', 'registry.json');

const USUAL_URL = 'http://127.0.0.1:2379';

/** Returns the nearest folder at or above `from` that has a `package.json`, or `from` if there is none. */
export function projectDirectory(from = process.cwd()): string {
  return listFolders(from).find((folder) => existsSync(join(folder, 'package.json'))) ?? from;
}

/** Returns the registry that runs for this folder or its nearest ancestor, so that the packages of a monorepo share one. */
export function runningFor(from = process.cwd()): Running | undefined {
  return listFolders(from).map(readNote).find(isRunning);
}

/** Lists `from` and its ancestors up to the repository root, stopping at a folder that the user does not own. */
export function listFolders(from: string): readonly string[] {
  const folders = [from];
  for (let at = from; !existsSync(join(at, '.git'));) {
    const above = dirname(at);
    if (above === at || !(isRoot() || isOwn(above))) break;
    folders.push(above);
    at = above;
  }
  return folders;
}

/**
 * Prefers a running registry. A stopped one counts only in this folder or a project folder, so that a leftover in the
 * home folder does not apply to everything below it.
 */
function findNote(folders: readonly string[]) {
  const notes = folders.map((folder, i) => ({ note: readNote(folder), isHere: i === 0, folder }));
  const isProject = (folder: string) =>
    existsSync(join(folder, 'package.json')) || existsSync(join(folder, '.git'));
  return (
    notes.find(({ note }) => isRunning(note)) ??
    notes.find(({ note, isHere, folder }) => note && (isHere || isProject(folder)))
  );
}

/**
 * Reads a folder's note. A note planted by another user or by a cloned repository is ignored, because it could redirect
 * the login.
 */
function readNote(folder: string): ProjectNote | undefined {
  const file = join(folder, NOTE_FILE);
  const note = isOwn(dirname(file)) ? readOwn<ProjectNote>(file) : undefined;
  return Array.isArray(note?.urls) && note.urls.length > 0 && note.urls.every((url) => isOwnUrl(url, folder))
    ? note
    : undefined;
}

/**
 * A note may have come with a repository. Its URL is trusted only if it names this machine or the user's cache has it
 * too.
 */
function isOwnUrl(url: string, folder: string): boolean {
  // The text is later split at commas and may get a scheme, so only a plain origin is sure to keep its host.
  if (!/^https?:\/\/[\w.:[\]-]+\/?$/.test(url) || !URL.canParse(url)) return false;
  const { hostname, port } = new URL(url);
  if (isThisMachine(hostname)) return true;
  const holder = findHolder(port);
  return holder?.directory === folder && holder.urls?.includes(url) === true;
}

function isThisMachine(hostname: string): boolean {
  const host = withoutBrackets(hostname);
  // Some resolvers ask the network for a subdomain of `localhost`, so a file that names one is not trusted.
  if (isLoopbackHost(host) && !host.endsWith('.localhost')) return true;
  return Object.values(networkInterfaces()).some((own) => own?.some(({ address }) => address === host));
}

function isRunning(note: ProjectNote | undefined): note is Running {
  return note?.pid !== undefined && isAlive(note.pid);
}

function readOwn<T>(file: string): T | undefined {
  if (!isOwn(file)) return undefined;
  return orElse(() => (JSON.parse(readFileSync(file, 'utf8')) as T | null) ?? undefined, undefined);
}

/** In a container, root works in mounted folders that belong to a user of the host. */
const isRoot = () => process.getuid?.() === 0;

/** Windows reports no owners. There, every path is trusted except the root of a drive, which anyone can write to. */
function isOwn(path: string): boolean {
  const user = process.getuid?.();
  if (user === undefined) return dirname(path) !== path;
  return orElse(() => lstatSync(path).uid === user, false);
}

/** The project of this user that occupies a port. */
export type PortHolder = {
  readonly pid: number;
  readonly directory: string;
  readonly urls?: readonly string[];
};

/** Returns the file that records a port's holder, or `undefined` if the user has no home folder. */
export function holderFile(port: string | number): string | undefined {
  const caches = process.env.XDG_CACHE_HOME || orElse(() => join(homedir(), '.cache'), undefined);
  return caches && join(caches, 'muster', 'ports', `${port}.json`);
}

/** Returns the project whose registry is running on a local port, if that is known. */
export function findHolder(port: string | number): PortHolder | undefined {
  const file = holderFile(port);
  const holder = file === undefined ? undefined : readOwn<PortHolder>(file);
  return holder && typeof holder.directory === 'string' && isAlive(holder.pid) ? holder : undefined;
}

/** The registry for a program that passes no `endpoints`. */
export type DefaultRegistry = {
  /** Returns the members, separated by commas. Each call looks them up again, because they may have moved. */
  readonly members: () => string;
  /**
   * Returns a reason not to connect if another project has the port. It completes a sentence that starts with the
   * URL.
   */
  readonly refusal: (port: string) => string | undefined;
  /** Nobody has named a registry and the project never had one, so the default port is only a guess. */
  readonly isGuessed: boolean;
  /** The folder of the project whose own registry this is. */
  readonly project: string | undefined;
};

/** Uses `MUSTER_ENDPOINTS`, then the project's running or most recent registry, then the default port. */
export function findRegistry(env: NodeJS.ProcessEnv): DefaultRegistry {
  // The working directory may have been deleted.
  const folders = orElse<readonly string[]>(() => listFolders(process.cwd()), []);
  const found = () => findNote(folders)?.note?.urls;
  const refusal = (port: string) => {
    const directory = findHolder(port)?.directory;
    if (directory === undefined || folders.includes(directory)) return undefined;
    const own = found() ? "this project's own is off" : 'this project has not started its own';
    return `is the registry of another project, ${directory}, and ${own}`;
  };
  // A guess that `musterd run` has handed on is still a guess.
  const named = env.MUSTER_ENDPOINTS === env.MUSTER_GUESSED_ENDPOINTS ? undefined : env.MUSTER_ENDPOINTS;
  const { note, folder } = findNote(folders) ?? {};
  const urls = note?.urls;
  // `musterd run` sets the variable to the project's own registry, which should still be followed if it moves.
  if (named && (named !== urls?.join() || urls.some((url) => refusal(new URL(url).port)))) {
    return { members: () => named, refusal: () => undefined, isGuessed: false, project: undefined };
  }

  // While the project's registry is off, its address may be that of another one, such as the end of a tunnel.
  const project = !named || isRunning(note) ? folder : undefined;
  return { members: () => found()?.join() ?? USUAL_URL, refusal, isGuessed: urls === undefined, project };
}

function isAlive(pid: number): boolean {
  // This throws if the process has exited, or if its pid now belongs to another user.
  return orElse(() => process.kill(pid, 0), false);
}
