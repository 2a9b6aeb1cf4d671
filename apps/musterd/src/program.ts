import { type ChildProcess, spawn } from 'node:child_process';
import { Failure } from './failure.ts';

/** How long a program's leftover children get to exit before they are killed. */
const REST_MS = 5_000;
const LOOK_EVERY_MS = 50;

/** A program and its children in their own process group, which the terminal's Ctrl-C does not reach. */
export class Program {
  /** Its status, the signal that ended it, or why it did not start. */
  readonly ended: Promise<number | NodeJS.Signals | Failure>;
  readonly #process: ChildProcess;

  constructor([file = '', ...args]: readonly string[], env: NodeJS.ProcessEnv) {
    this.#process = spawn(file, args, { stdio: 'inherit', env, detached: true });
    this.ended = endOf(this.#process);
  }

  /** Signals only the program, as `kill` does. The program is responsible for its children. */
  signal(signal: NodeJS.Signals): void {
    this.#process.kill(signal);
  }

  /** Signals the whole group, as a terminal does, because npm and shells do not forward Ctrl-C. */
  signalAll(signal: NodeJS.Signals): void {
    // On platforms without process groups, signal just the program.
    if (!this.#signalGroup(signal)) this.signal(signal);
  }

  /** Stops the rest of the group after the program has exited. A terminated shell leaves its commands running. */
  async endRest(): Promise<void> {
    const deadline = performance.now() + REST_MS;
    this.#signalGroup('SIGTERM');
    while (this.#signalGroup(0) && performance.now() < deadline) {
      await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
    }
    this.#signalGroup('SIGKILL');
  }

  /** Returns whether any process received the signal. */
  #signalGroup(signal: NodeJS.Signals | 0): boolean {
    const { pid } = this.#process;
    try {
      return pid !== undefined && process.kill(-pid, signal);
    } catch {
      return false;
    }
  }
}

function endOf(program: ChildProcess): Promise<number | NodeJS.Signals | Failure> {
  return new Promise((resolve) => {
    program.once('exit', (code, signal) => resolve(signal ?? code ?? 1));
    program.once('error', (error: NodeJS.ErrnoException) => {
      const isMissing = error.code === 'ENOENT';
      const why = isMissing ? 'there is no such program' : error.message;
      resolve(new Failure(`cannot run ${program.spawnfile}: ${why}`, isMissing ? 127 : 126));
    });
  });
}
