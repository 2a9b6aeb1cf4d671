/** The registry that `musterd` runs for a project, as programs of the project find it. */
import { existsSync, lstatSync, readFileSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { homedir, networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';

/** What `musterd` writes down for a project. Without a `pid` it has ended, and comes back to these URLs if it can. */
export type Note = { readonly pid?: number; readonly urls: readonly string[] };
export type Running = Required<Note>;

/** Below the folder of a project. */
export const NOTE_FILE = join('.muster', 'registry.json');

const USUAL_URL = 'http://127.0.0.1:2379';

/** The nearest folder with a `package.json`, from here upwards; without one, this folder itself. */
export function projectDirectory(from = process.cwd()): string {
  return foldersFrom(from).find((folder) => existsSync(join(folder, 'package.json'))) ?? from;
}

/** What runs for this folder, or for the nearest one above: the packages of a repository share the registry of its root. */
export function runningFor(from = process.cwd()): Running | undefined {
  return foldersFrom(from)
    .map((folder) => noteIn(folder))
    .find(isRunning);
}

/** Upwards to the root of the repository, as far as the folders are the user's own. */
function foldersFrom(from: string): readonly string[] {
  const folders = [from];
  for (let at = from; !existsSync(join(at, '.git')); ) {
    const above = dirname(at);
    if (above === at || !(isRoot() || isOwn(above))) break;
    folders.push(above);
    at = above;
  }
  return folders;
}

/** What runs, else what ran last. That was for a project: one that once ran in a home folder says nothing of all below. */
function noteOf(folders: readonly string[]): Note | undefined {
  const notes = folders.map((folder, i) => ({ note: noteIn(folder), isHere: i === 0, folder }));
  const isProject = (folder: string) =>
    existsSync(join(folder, 'package.json')) || existsSync(join(folder, '.git'));
  return (
    notes.find(({ note }) => isRunning(note)) ??
    notes.find(({ note, isHere, folder }) => note && (isHere || isProject(folder)))
  )?.note;
}

/**
 * One that somebody else has left, in `/tmp` say, or in a repository that was cloned, does not count: it would have logins
 * sent to him.
 */
function noteIn(folder: string): Note | undefined {
  const file = join(folder, NOTE_FILE);
  const note = isOwn(dirname(file)) ? readOwn<Note>(file) : undefined;
  return Array.isArray(note?.urls) && note.urls.length > 0 && note.urls.every((url) => isOwnUrl(url, folder))
    ? note
    : undefined;
}

/** Git brings whatever was committed: it may name this machine, or what is written down outside of the folder as well. */
function isOwnUrl(url: string, folder: string): boolean {
  // The URLs are later joined and split at commas, so a comma could smuggle in a second one.
  if (!URL.canParse(url) || String(url).includes(',')) return false;
  const { hostname, port } = new URL(url);
  return isThisMachine(hostname) || holderOf(port)?.directory === folder;
}

function isThisMachine(hostname: string): boolean {
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  if (host === 'localhost' || (isIPv4(host) && host.startsWith('127.')) || host === '::1') return true;
  return Object.values(networkInterfaces()).some((own) => own?.some(({ address }) => address === host));
}

function isRunning(note: Note | undefined): note is Running {
  return note?.pid !== undefined && isAlive(note.pid);
}

function readOwn<T>(file: string): T | undefined {
  if (!isOwn(file)) return undefined;
  try {
    return (JSON.parse(readFileSync(file, 'utf8')) as T | null) ?? undefined;
  } catch {
    return undefined;
  }
}

/** In a container root works in folders that are mounted, and belong to a user outside. */
const isRoot = () => process.getuid?.() === 0;

/** Windows tells no owners: there everything counts that is not in the root of a drive, where anybody may write. */
function isOwn(path: string): boolean {
  const user = process.getuid?.();
  if (user === undefined) return dirname(path) !== path;
  try {
    return lstatSync(path).uid === user;
  } catch {
    return false;
  }
}

/** Which project of this user has a port. */
export type Holder = { readonly pid: number; readonly directory: string };

/** Where that is written down; `undefined` for a user without a folder of his own. */
export function holderFile(port: string | number): string | undefined {
  try {
    const caches = process.env.XDG_CACHE_HOME || join(homedir(), '.cache');
    return join(caches, 'muster', 'ports', `${port}.json`);
  } catch {
    return undefined;
  }
}

/** The project whose Muster has a port of this machine, as far as one can know. */
export function holderOf(port: string | number): Holder | undefined {
  const file = holderFile(port);
  const holder = file === undefined ? undefined : readOwn<Holder>(file);
  return holder && typeof holder.directory === 'string' && isAlive(holder.pid) ? holder : undefined;
}

/** Where the registry is for a program that does not name one in its code. */
export type Registry = {
  /** The members, with commas between. Looks again each time, for they may have moved. */
  readonly members: () => string;
  /** Why the members are not to be asked at a port: another project has it by now. Follows the URL in a sentence. */
  readonly refusal: (port: string) => string | undefined;
  /** Says whose registry is used where this project never had one. */
  readonly notice: string | undefined;
};

/** What the environment says, else what runs for this project or ran last, else the usual port, whoever has it. */
export function registryOf(env: NodeJS.ProcessEnv): Registry {
  const folders = foldersHere();
  const found = () => noteOf(folders)?.urls;
  const strangerAt = (port: string) => {
    const directory = holderOf(port)?.directory;
    return directory === undefined || folders.includes(directory) ? undefined : directory;
  };
  const refusal = (port: string) => {
    const stranger = found() && strangerAt(port);
    return stranger && `is the registry of another project, ${stranger}, and this project's own is off`;
  };
  const named = env.MUSTER_ENDPOINTS;
  const urls = found();
  // `musterd run` hands on what it has found.
  if (named && (named !== urls?.join() || urls.some((url) => refusal(new URL(url).port)))) {
    return { members: () => named, refusal: () => undefined, notice: undefined };
  }
  const stranger = urls ? undefined : strangerAt(new URL(USUAL_URL).port);
  const notice =
    stranger &&
    `${USUAL_URL} is the registry of another project, ${stranger}. It is used, for ${folders[0]} never had one: ` +
      '`npx musterd` starts one there, and MUSTER_ENDPOINTS names the one that is meant';
  return { members: () => found()?.join() ?? USUAL_URL, refusal, notice };
}

function foldersHere(): readonly string[] {
  try {
    return foldersFrom(process.cwd());
  } catch {
    // The folder in which the process was started is gone.
    return [];
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    // It is gone, or another user's, who has not written the note.
    return false;
  }
}
