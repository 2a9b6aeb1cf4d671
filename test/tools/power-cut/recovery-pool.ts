import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { sourcesEnv } from './planted.ts';
import type { Outcome, RecoveryRequest } from './recovery.ts';

const CHILD = fileURLToPath(new URL('./recover.child.ts', import.meta.url));
/** A process is replaced after so many states: what LMDB leaves behind in it is not ours to find. */
const STATES_PER_CHILD = 1500;
const ERRORS_KEPT = 4000;
/** Opening a few hundred kilobytes takes milliseconds; what takes this long hangs. */
const TIMEOUT_MS = 60_000;

/** Processes that open states: one that a torn file brings down takes nothing else with it. */
export class RecoveryPool {
  readonly #workers: RecoveryWorker[];
  #waiting: ((worker: RecoveryWorker) => void)[] = [];
  readonly #free: RecoveryWorker[];

  constructor(size: number, planted: string | undefined) {
    this.#workers = Array.from({ length: size }, () => new RecoveryWorker(planted));
    this.#free = [...this.#workers];
  }

  get size(): number {
    return this.#workers.length;
  }

  async recover(request: RecoveryRequest): Promise<Outcome> {
    const worker = this.#free.pop() ?? (await new Promise<RecoveryWorker>((run) => this.#waiting.push(run)));
    try {
      return await worker.recover(request);
    } finally {
      const next = this.#waiting.shift();
      if (next) next(worker);
      else this.#free.push(worker);
    }
  }

  close(): void {
    for (const worker of this.#workers) worker.close();
  }
}

class RecoveryWorker {
  readonly #planted: string | undefined;
  #child: ChildProcess | undefined;
  #states = 0;
  #errors = '';
  #answer: ((outcome: Outcome) => void) | undefined;

  constructor(planted: string | undefined) {
    this.#planted = planted;
  }

  recover(request: RecoveryRequest): Promise<Outcome> {
    if (this.#states >= STATES_PER_CHILD) this.close();
    this.#child ??= this.#start();
    this.#states++;
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.#child?.kill('SIGKILL'), TIMEOUT_MS);
      this.#answer = (outcome) => {
        clearTimeout(timer);
        this.#answer = undefined;
        resolve(outcome);
      };
      this.#child?.stdin?.write(`${JSON.stringify(request)}\n`);
    });
  }

  close(): void {
    this.#child?.stdin?.end();
    this.#child = undefined;
    this.#states = 0;
  }

  #start(): ChildProcess {
    const child = spawn(process.execPath, [CHILD], {
      stdio: ['pipe', 'pipe', 'pipe'],
      env: { ...process.env, ...sourcesEnv(this.#planted) },
    });
    this.#errors = '';
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#errors = (this.#errors + text).slice(-ERRORS_KEPT);
    });
    child.stdin?.on('error', () => {});
    createInterface({ input: child.stdout as NodeJS.ReadableStream }).on('line', (line) => {
      this.#answer?.(JSON.parse(line) as Outcome);
    });
    child.once('close', (code, signal) => {
      if (this.#child !== child) return;
      this.#child = undefined;
      this.#states = 0;
      this.#answer?.({
        refused: `the process ended (${signal ?? `exit code ${code}`}): ${this.#errors.trim()}`,
      });
    });
    return child;
  }
}
