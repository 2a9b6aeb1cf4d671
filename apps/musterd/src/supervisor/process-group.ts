import { type ChildProcess, spawn } from 'node:child_process';
import { orElse } from '@muster/base';
import { Failure } from '@muster/cli/command-line';
import { areForeign, isDefunct } from '@muster/cli/process-tree';
import { LISTENING, listSockets } from '../process/ports.ts';

/** How long a program's leftover children get to act on a signal that they may have had already. */
const TERM_AFTER_MS = 500;
/** How long they get to exit after SIGTERM. Kubernetes gives a container as long. */
const KILL_AFTER_MS = 30_000;
/** How long their pids may take to go once they have exited. Without an init process, as in a container, they never do. */
const REAP_MS = 5_000;
const LOOK_EVERY_MS = 100;

/** A program and its children in their own process group, which the terminal's Ctrl-C does not reach. */
export class Program {
  /** Its status, the signal that ended it, or why it did not start. */
  readonly ended: Promise<number | NodeJS.Signals | Failure>;
  readonly #process: ChildProcess;
  /** A server that a daemon starts for the program, as Gradle's does, is known only by this id in its environment. */
  readonly #id = crypto.randomUUID();

  constructor([file = '', ...args]: readonly string[], env: NodeJS.ProcessEnv) {
    const marked = { ...env, MUSTER_RUN_ID: this.#id };
    this.#process = spawn(file, args, { stdio: 'inherit', env: marked, detached: true });
    this.ended = new Promise((resolve) => {
      this.#process.once('exit', (code, signal) => resolve(signal ?? code ?? 1));
      this.#process.once('error', (error: NodeJS.ErrnoException) => {
        const isMissing = error.code === 'ENOENT';
        const why = isMissing ? 'there is no such program' : error.message;
        resolve(new Failure(`cannot run ${this.#process.spawnfile}: ${why}`, isMissing ? 127 : 126));
      });
    });
  }

  /** Whether only other programs listen on a port. */
  async hasLost(port: number): Promise<boolean> {
    const listeners = (await listSockets(port))?.filter(({ state }) => state === LISTENING);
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
  async endRest(isFinishing: () => Promise<boolean>): Promise<boolean> {
    // A stream never finishes, so both waits share one deadline.
    const killAtMs = performance.now() + TERM_AFTER_MS + KILL_AFTER_MS;
    const leftMs = () => killAtMs - performance.now();
    if (await this.#endsWithin(TERM_AFTER_MS, async () => leftMs() > 0 && isFinishing())) return false;
    this.#signalGroup('SIGTERM');
    return !(await this.#endsWithin(leftMs(), async () => false)) && this.#signalGroup('SIGKILL');
  }

  async #endsWithin(ms: number, isFinishing: () => Promise<boolean>): Promise<boolean> {
    let sinceMs = performance.now();
    let exitedMs: number | undefined;
    while (this.#signalGroup(0)) {
      if (isDefunct(this.#process.pid as number)) {
        exitedMs ??= performance.now();
        if (performance.now() - exitedMs >= REAP_MS) break;
      } else if (await isFinishing()) sinceMs = performance.now();
      else if (performance.now() - sinceMs >= ms) return false;
      await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
    }
    return true;
  }

  /** Returns whether any process received the signal. */
  #signalGroup(signal: NodeJS.Signals | 0): boolean {
    const { pid } = this.#process;
    return pid !== undefined && orElse(() => process.kill(-pid, signal), false);
  }
}
