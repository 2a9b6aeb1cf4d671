import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { MemberPlan } from './cluster-plan.ts';

const CHILD = fileURLToPath(new URL('./member.child.ts', import.meta.url));
/** The delay before a dead member restarts: long enough to watch the others work without it. */
const RESTART_MS = 5_000;

/** One member as a child process. When it dies after it has served, it is started again. */
export class MemberProcess {
  readonly plan: MemberPlan;
  readonly #env: NodeJS.ProcessEnv;
  readonly #say: (text: string) => void;
  readonly #serving = Promise.withResolvers<boolean>();
  readonly #over = Promise.withResolvers<number>();
  /** Resolves with true once the member is serving, or with false if it exits first. */
  readonly serving = this.#serving.promise;
  /** Its exit status, once it has ended for good. */
  readonly over = this.#over.promise;
  #process: ChildProcess;
  #restart: NodeJS.Timeout | undefined;
  #hasServed = false;
  #stopping = false;

  constructor(plan: MemberPlan, env: NodeJS.ProcessEnv, say: (text: string) => void) {
    this.#say = say;
    this.plan = plan;
    this.#env = env;
    this.#process = this.#start();
  }

  get pid(): number | undefined {
    return this.#process.pid;
  }

  /** Starts a graceful shutdown. */
  stop(): void {
    this.#stopping = true;
    if (this.#restart === undefined) this.#process.kill('SIGTERM');
    else this.#finish(0);
  }

  kill(): void {
    this.#stopping = true;
    this.#process.kill('SIGKILL');
  }

  #start(): ChildProcess {
    this.#restart = undefined;
    const child = spawn(process.execPath, [CHILD, ...this.plan.flags], {
      env: this.#env,
      // Any output other than its log goes to the terminal.
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      // Use a separate process group, so that Ctrl-C reaches only the parent, which stops the members.
      detached: true,
    });
    child.once('message', () => {
      this.#hasServed = true;
      this.#serving.resolve(true);
    });
    child.once('error', (error) => this.#ended(1, error.message));
    child.once('exit', (code, signal) => this.#ended(code ?? 1, signal ?? `exit status ${code}`));
    return child;
  }

  #ended(code: number, how: string): void {
    // Status 0 means that the member has left its cluster and must not restart.
    if (this.#stopping || !this.#hasServed || code === 0) return this.#finish(code);
    this.#say(`${this.plan.name} died (${how}) and starts again in ${RESTART_MS / 1000} s.`);
    this.#restart = setTimeout(() => {
      this.#process = this.#start();
    }, RESTART_MS);
  }

  #finish(code: number): void {
    clearTimeout(this.#restart);
    this.#serving.resolve(false);
    this.#over.resolve(code);
  }
}
