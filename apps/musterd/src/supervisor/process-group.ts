import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { orElse } from '@muster/base';
import { Failure } from '@muster/cli/command-line';
import { areForeign, isDefunct } from '@muster/cli/process-tree';
import { LISTENING, listSockets } from '../process/ports.ts';

/** How long a program's leftover children get to act on a signal that they may have had already. */
const TERM_AFTER_MS = 500;
/** How long they get to exit after SIGTERM by default. Kubernetes gives a container as long. */
const KILL_AFTER_MS = 30_000;
const LOOK_EVERY_MS = 100;
const REAP_LOOKS = 50;

/**
 * Reads lines with the process groups that run. When its input ends, because this process has gone, it ends the groups of the last line.
 * It detaches itself, so that what kills the children of this process spares it.
 */
const WATCHDOG = `(while read -r line; do groups=$line; done; [ -z "$groups" ] || {
kill -s TERM -- $groups; kill -s CONT -- $groups; sleep 2; kill -s KILL -- $groups; }) <&3 &`;
const groups = new Set<number>();
let watchdog: Socket | undefined;

/** Starts the watchdog unless it runs, and tells it the current `groups`. */
function updateWatchdog(): void {
  if (!watchdog) {
    const stdio: StdioOptions = ['ignore', 'ignore', 'ignore', 'pipe'];
    const shell = spawn('/bin/sh', ['-c', WATCHDOG], { stdio, cwd: '/', detached: true }).on(
      'error',
      () => {},
    );
    watchdog = (shell.stdio[3] as Socket).on('error', () => {}).unref();
  }
  watchdog.write(`${[...groups].map((pid) => -pid).join(' ')}\n`);
}

/** A program's exit status, the signal that ended it, or why it did not start. */
export type Ending = number | NodeJS.Signals | Failure;

export const describeEnding = (how: Ending): string =>
  how instanceof Failure
    ? how.message
    : `the program ended with ${typeof how === 'number' ? `exit status ${how}` : how}`;

/** A program and its children in their own process group, which the terminal's Ctrl-C does not reach. */
export class Program {
  readonly ended: Promise<Ending>;
  readonly #process: ChildProcess;
  /** A server that a daemon starts for the program, as Gradle's does, is known only by this id in its environment. */
  readonly #id = crypto.randomUUID();

  /** The group ends when this process does, even by SIGKILL. Call `endRest` after the program has ended. */
  constructor(
    [file = '', ...args]: readonly string[],
    env: NodeJS.ProcessEnv,
    cwd?: string,
    stdio: StdioOptions = 'inherit',
  ) {
    updateWatchdog();
    const marked = { ...env, MUSTER_RUN_ID: this.#id };
    this.#process = spawn(file, args, { stdio, cwd, env: marked, detached: true });
    if (this.#process.pid) groups.add(this.#process.pid);
    updateWatchdog();
    this.ended = new Promise((resolve) => {
      this.#process.once('exit', (code, signal) => resolve(signal ?? code ?? 1));
      this.#process.once('error', (error: NodeJS.ErrnoException) => {
        const isMissing = error.code === 'ENOENT';
        const why = isMissing ? 'there is no such program' : error.message;
        resolve(new Failure(`cannot run ${this.#process.spawnfile}: ${why}`, isMissing ? 127 : 126));
      });
    });
  }

  get pid(): number | undefined {
    return this.#process.pid;
  }

  /** Whether only other programs listen on a port. */
  async hasLost(port: number): Promise<boolean> {
    const listeners = (await listSockets(port, true))?.filter(({ state }) => state === LISTENING);
    return areForeign(listeners ?? [], this.#process.pid as number, this.#id);
  }

  /** Signals only the program, as `kill` does. The program is responsible for its children until it exits. */
  signal(signal: NodeJS.Signals): void {
    if (!this.#process.kill(signal)) this.#signalGroup(signal);
  }

  /** Signals the whole group, as a terminal does, because npm and shells do not forward Ctrl-C. */
  signalAll(signal: NodeJS.Signals): void {
    // On platforms without process groups, signal just the program.
    if (!this.#signalGroup(signal)) this.signal(signal);
  }

  /**
   * Stops the rest of the group after the program has exited, as npm and shells do before their commands. No signal is
   * sent while a server `isFinishing` its requests, because many give up at a second one. Returns whether SIGKILL was needed.
   */
  async endRest(isFinishing: () => Promise<boolean>, graceMs = KILL_AFTER_MS): Promise<boolean> {
    // A stream never finishes, so both waits share one deadline.
    const killAtMs = performance.now() + TERM_AFTER_MS + graceMs;
    const leftMs = () => killAtMs - performance.now();
    const needsKill =
      !(await this.#endsWithin(TERM_AFTER_MS, async () => leftMs() > 0 && isFinishing())) &&
      this.#signalGroup('SIGTERM') &&
      !(await this.#endsWithin(leftMs(), async () => false)) &&
      this.#signalGroup('SIGKILL');
    groups.delete(this.pid as number);
    updateWatchdog();
    return needsKill;
  }

  /** Resolves when the ids of the group's exited processes have gone. Without an init process, as in a container, they never do. */
  async awaitReaping(): Promise<void> {
    for (
      let looks = 0;
      looks < REAP_LOOKS && orElse(() => process.kill(-(this.pid as number), 0), false);
      looks++
    )
      await pause(LOOK_EVERY_MS);
  }

  async #endsWithin(ms: number, isFinishing: () => Promise<boolean>): Promise<boolean> {
    let sinceMs = performance.now();
    while (this.#signalGroup(0) && !isDefunct(this.pid as number)) {
      if (await isFinishing()) sinceMs = performance.now();
      else if (performance.now() - sinceMs >= ms) return false;
      await pause(LOOK_EVERY_MS);
    }
    return true;
  }

  /** Returns whether any process received the signal. */
  #signalGroup(signal: NodeJS.Signals | 0): boolean {
    const pid = this.pid as number;
    return groups.has(pid) && orElse(() => process.kill(-pid, signal), false);
  }
}
