import { type ChildProcess, spawn } from 'node:child_process';
import { atExit } from './at-exit.ts';

const OUTPUT_KEPT = 20_000;

/** A child process of a test: its output is kept (the newest part), and it is killed with the test process. */
export class Child {
  readonly process: ChildProcess;
  readonly exited: Promise<string>;
  #output = '';

  constructor(
    command: string,
    args: readonly string[],
    options: { readonly env?: NodeJS.ProcessEnv; readonly cwd?: string; readonly stdin?: 'pipe' } = {},
  ) {
    this.process = spawn(command, args, {
      cwd: options.cwd,
      env: { ...process.env, ...options.env },
      stdio: [options.stdin ?? 'ignore', 'pipe', 'pipe'],
      // A process group of its own: what it has started can be killed with it.
      detached: true,
    });
    for (const stream of [this.process.stdout, this.process.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.#output = (this.#output + text).slice(-OUTPUT_KEPT);
      });
    }
    const forget = atExit(() => this.#killAll());
    this.exited = new Promise((resolve) => {
      this.process.once('error', (error) => resolve(`not started: ${error.message}`));
      this.process.once('exit', (code, signal) => {
        forget();
        resolve(signal ?? `exit code ${code}`);
      });
    });
  }

  get output(): string {
    return this.#output;
  }

  /** Sends a signal and waits for the end. SIGKILL goes to all that it has started, too. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<string> {
    if (signal === 'SIGKILL') this.#killAll();
    else this.process.kill(signal);
    return this.exited;
  }

  /** Kills the whole group. A surviving process would keep the output pipes open, and so the test alive. */
  #killAll(): void {
    const { pid } = this.process;
    if (pid === undefined) return;
    try {
      process.kill(-pid, 'SIGKILL');
    } catch {
      // Nobody is left.
    }
  }

  /** Retries `probe` until it succeeds. Rejects if the process ends or the time runs out. */
  async ready(probe: () => Promise<unknown>, timeoutMs = 50_000): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    let ended: string | undefined;
    this.exited.then((how) => {
      ended = how;
    });
    for (;;) {
      try {
        await probe();
        return;
      } catch (error) {
        if (ended !== undefined) throw new Error(`the process ended (${ended}):\n${this.#output}`);
        if (performance.now() > deadline) {
          throw new Error(`not ready in ${timeoutMs} ms:\n${this.#output}`, { cause: error });
        }
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
  }
}
