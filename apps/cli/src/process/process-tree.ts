import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { orElse } from '@muster/base';

type ProcessInfo = {
  readonly pid: number;
  readonly parent: number;
  /** Includes the time of the start, because pids are reused. */
  readonly id: string;
  readonly group?: number;
  readonly session?: string | undefined;
};

/**
 * A child process and all that it has started. A process group would be simpler, but Node creates one only together with
 * a new session, which has no terminal: sudo and ssh could not ask for a password there.
 */
export class ProcessTree {
  readonly #known = new Set<string>();
  readonly #marker: string;

  /**
   * `marker` is a text that only this tree has in its environment. On Linux it finds processes whose parent has
   * ended, except daemons, which have left the session.
   */
  constructor(marker: string) {
    this.#marker = marker;
  }

  /** Returns the pids of the tree. A process that was seen once stays in it when its parent ends. */
  look(root: number | undefined): number[] {
    const all = process.platform === 'linux' ? fromProc() : fromPs();
    const session = findOwnSession();
    const isMarked = (entry: ProcessInfo) =>
      entry.session === session && procFile(entry.pid, 'environ').includes(this.#marker);
    const tree = new Set(
      all.filter((entry) => entry.pid === root || this.#known.has(entry.id) || isMarked(entry)),
    );
    for (const { pid, id } of tree) {
      this.#known.add(id);
      for (const entry of all) if (entry.parent === pid) tree.add(entry);
    }
    // The root counts even if no processes can be listed.
    return [...new Set([...(root === undefined ? [] : [root]), ...[...tree].map(({ pid }) => pid)])];
  }
}

/** These programs and their children open ports on behalf of containers. */
const ENGINES =
  /^(?:docker(?:d|-proxy)|com\.docker|containerd|rootless|podman|conmon|slirp|pasta|gvproxy|lima)/;

/**
 * Whether `sockets` belong to another process than a container engine, the session `root`, a process with `marker` in its
 * environment, and their descendants. The result is false if the system does not tell.
 */
export function areForeign(sockets: readonly { uid: string; inode: string }[], root: number, marker: string) {
  const mayOwn = ({ pid }: Pick<ProcessInfo, 'pid'>) => {
    const files = listOpenFiles(pid);
    if (files) return sockets.some(({ inode }) => files.includes(`socket:[${inode}]`));

    // A process whose files are hidden may own any socket of its user. One that is exiting hides them too, and has no memory left.
    const status = procFile(pid, 'status');
    return (
      /^VmSize:/m.test(status) &&
      sockets.some(({ uid }) => new RegExp(`^Uid:.*\\b${uid}\\b`, 'm').test(status))
    );
  };
  if (mayOwn({ pid: root })) return false;
  const all = fromProc();
  const isRelated = ({ pid, session }: ProcessInfo) =>
    session === `${root}` || ENGINES.test(procFile(pid, 'comm')) || procFile(pid, 'environ').includes(marker);
  const related = new Set(all.filter(isRelated));
  for (const { pid } of related) for (const entry of all) if (entry.parent === pid) related.add(entry);
  return ![...related].some(mayOwn) && all.some(mayOwn);
}

/** Returns `undefined` if the system refuses to tell. A file or a process that has gone meanwhile is left out. */
function listOpenFiles(pid: number): string[] | undefined {
  const files: string[] = [];
  const fds = orElse(() => readdirSync(`/proc/${pid}/fd`), undefined);
  for (const fd of fds ?? []) {
    try {
      files.push(readlinkSync(`/proc/${pid}/fd/${fd}`));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EACCES') return undefined;
    }
  }
  return fds && files;
}

/** Whether a process group that exists has only zombies left. Only Linux tells. */
export function isDefunct(group: number): boolean {
  const all = fromProc();
  return all.length > 0 && !all.some((entry) => entry.group === group);
}

/** Returns the id of the user as which a process opens files. Only Linux tells. */
export function findUser(pid: number): number | undefined {
  const [, uid] = /^Uid:.*\s(\d+)$/m.exec(procFile(pid, 'status')) ?? [];
  return uid === undefined ? undefined : Number(uid);
}

/** Only Linux tells. */
export function findOwnSession(): string | undefined {
  return readProcess(process.pid)?.session;
}

function fromProc(): ProcessInfo[] {
  return orElse(() => readdirSync('/proc'), []).flatMap((name) => readProcess(Number(name)) ?? []);
}

/** Leaves out zombies, which stay for ever in a container without an init process. */
function readProcess(pid: number): ProcessInfo | undefined {
  const stat = pid > 0 ? procFile(pid, 'stat') : '';
  // The fields follow the program's name, which may contain anything.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [state, parent, group, session] = fields;
  if (!state || state === 'Z') return undefined;
  return { pid, parent: Number(parent), id: `${pid} ${fields[19]}`, group: Number(group), session };
}

function fromPs(): ProcessInfo[] {
  const { stdout } = spawnSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid=', '-o', 'stat=', '-o', 'lstart=']);
  return [...String(stdout).matchAll(/^ *(\d+) +(\d+) +[^Z ]\S* +(.*)$/gm)].map(([, pid, parent, start]) => ({
    pid: Number(pid),
    parent: Number(parent),
    id: `${pid} ${start}`,
  }));
}

/** Empty if the process has ended or belongs to somebody else. */
const procFile = (pid: number, name: string) =>
  orElse(() => readFileSync(`/proc/${pid}/${name}`, 'utf8'), '');

/** Returns how many processes received the signal. */
export function signalAll(pids: readonly number[], signal: NodeJS.Signals): number {
  return pids.filter((pid) => orElse(() => process.kill(pid, signal), false)).length;
}
