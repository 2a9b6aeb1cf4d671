/** Ends the programs that this process has started, and removes its private folders, when it is gone, even by SIGKILL. */
import { type ChildProcess, type SpawnOptions, type StdioOptions, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { findOwnSession } from './process-tree.ts';

/**
 * Reads lines that say what runs, and acts on the last one when its input ends. It is a shell script, so that it takes no
 * memory to speak of and acts at once. It detaches itself, so that what kills the children of this process spares it.
 *
 * A line has the seconds between SIGTERM and SIGKILL, and then words of four kinds. `-PID` is a process group, and `PID` a
 * process with its descendants. `ID:SESSION` stands for the processes with that id in their environment, in that session
 * or, without one, in any. `/PATH` is a folder, with octal escapes. Processes are stopped while they are collected, so that none can start another unseen.
 */
const SCRIPT = `
list_parents() {
  if [ -e /proc/self/stat ]; then cat /proc/[0-9]*/stat | sed -n 's/^\\([0-9]*\\) .*) . \\([0-9]*\\) .*/\\1:\\2/p'
  else ps -A -o pid= -o ppid= | sed 's/^ *//; s/  */:/'; fi
}
list_marked() {
  if [ -e /proc/self/stat ]; then
    grep -lF "$1" /proc/[0-9]*/environ | sed 's/environ$/stat/' | while read -r file; do cat "$file"; done |
      sed -n "s/^\\([0-9]*\\) .*) . [0-9]* [0-9]* \${2:-[0-9]*} .*/\\1/p"
  else ps -AEww -o pid= -o command= | sed -n "s/^ *\\([0-9]*\\) .*MUSTER_RUN_ID=[^ ]*$1.*/\\1/p"; fi
}
has() { case " $targets " in *" $1 "*) ;; *) false;; esac; }
add() { has "$1" || targets="$targets $1"; }
collect() {
  for word in $words; do
    case $word in
      /*) ;;
      *:*) for pid in $(list_marked "\${word%:*}" "\${word#*:}"); do add "$pid"; done;;
      *) add "$word";;
    esac
  done
  kill -s STOP -- $targets
  for row in $(list_parents); do has "\${row#*:}" && add "\${row%:*}"; done
}
freeze() {
  for round in 1 2 3 4 5 6 7 8; do known=$targets; collect; [ "$known" = "$targets" ] && break; done
}
(
  while read -r seconds line; do grace=$seconds words=$line; done
  [ -n "$words" ] || exit
  freeze; kill -s TERM -- $targets; kill -s CONT -- $targets
  sleep "$grace"
  freeze; kill -s KILL -- $targets
  for word in $words; do case $word in /*) rm -rf "$(printf %b "$word")";; esac; done
) <&3 &`;

/** The programs that the watchdog is to end, with the words by which it finds them. */
const watched = new Map<WatchedProgram, { readonly graceMs: number; readonly words: readonly string[] }>();
/** The words for the folders that the watchdog is to remove. */
const folders = new Set<string>();
let watchdog: Socket | undefined;

/**
 * A program that ends with this process, together with all that it has started. The watchdog learns its `id` before it
 * starts, and so finds it even if this process is killed before it knows the program's pid.
 */
export class WatchedProgram {
  /** The program and what it starts have this in `MUSTER_RUN_ID`, after the ids that this process has there. */
  readonly id = crypto.randomUUID();
  readonly #graceMs: number;

  /** `graceMs` is the time between the watchdog's SIGTERM and its SIGKILL. */
  constructor(graceMs: number) {
    this.#graceMs = graceMs;
  }

  /** Whether the program has started, and has not been released. */
  get isWatched(): boolean {
    return watched.has(this);
  }

  /** Works like `spawn` of Node. Call `release` when the program is over. */
  spawn(file: string, args: readonly string[], options: SpawnOptions): ChildProcess {
    this.#describe([`${this.id}:`]);
    let child: ChildProcess | undefined;
    try {
      const { env = process.env } = options;
      const ids = env.MUSTER_RUN_ID ? `${env.MUSTER_RUN_ID},${this.id}` : this.id;
      child = spawn(file, args, { ...options, env: { ...env, MUSTER_RUN_ID: ids } });
      return child;
    } finally {
      if (child?.pid === undefined) this.release();
      else if (options.detached) this.#describe([`-${child.pid}`]);
      else this.#describeTree(child);
    }
  }

  /** Leaves what still runs alone. The system may give the ids of ended processes to others. */
  release(): void {
    if (watched.delete(this)) tellWatchdog();
  }

  /** A program that keeps the terminal has no group of its own. Its processes are those that `ProcessTree` would find. */
  #describeTree(child: ChildProcess): void {
    const session = findOwnSession();
    const marked = session === undefined ? [] : [`${this.id}:${session}`];
    this.#describe([`${child.pid}`, ...marked]);
    child.once('exit', () => this.isWatched && this.#describe(marked));
  }

  #describe(words: readonly string[]): void {
    watched.set(this, { graceMs: this.#graceMs, words });
    tellWatchdog();
  }
}

/** Has the folder at an absolute path removed once this process and its programs are gone. Returns the function that calls this off. */
export function removeAtExit(path: string): () => void {
  // No space splits the word, and no star expands it.
  const escapeByte = (byte: string) => `\\0${byte.charCodeAt(0).toString(8).padStart(3, '0')}`;
  const word = Buffer.from(path)
    .toString('latin1')
    .replace(/[^\w/-]/g, escapeByte);

  folders.add(word);
  tellWatchdog();
  return () => {
    if (folders.delete(word)) tellWatchdog();
  };
}

function tellWatchdog(): void {
  const programs = [...watched.values()];
  const graceMs = programs.length > 0 ? Math.min(...programs.map((program) => program.graceMs)) : 0;
  const words = [...programs.flatMap((program) => program.words), ...folders];
  watchdog ??= startWatchdog();
  watchdog.write(`${graceMs / 1000} ${words.join(' ')}\n`);
}

/** The watchdog inherits no variables, by which the watchdog of this process's own owner would find it. */
function startWatchdog(): Socket {
  const stdio: StdioOptions = ['ignore', 'ignore', 'ignore', 'pipe'];
  const env = { PATH: `/usr/bin:/bin:${process.env.PATH}` };
  const shell = spawn('/bin/sh', ['-c', SCRIPT], { stdio, env, cwd: '/', detached: true });
  shell.on('error', () => {});
  return (shell.stdio[3] as Socket).on('error', () => {}).unref();
}
