/** Calls from a process to its children and their answers, over the channel of `fork`. */
import { type ChildProcess, fork } from 'node:child_process';
import { type Deferred, deferred } from '@muster/base';

type Call = { readonly id: number; readonly name: string; readonly argument: unknown };
type Answer = { readonly id: number; readonly value?: unknown; readonly error?: string };

// biome-ignore lint/suspicious/noExplicitAny: arguments and answers are as different as the calls
type Calls = Record<string, (argument: any) => unknown>;

/** In the child: answers calls until the parent is gone. */
export function serveCalls(calls: Calls): void {
  process.on('message', async ({ id, name, argument }: Call) => {
    const answer = await run(calls, name, argument);
    if (process.connected) process.send?.({ id, ...answer } satisfies Answer);
  });
  process.on('disconnect', () => process.exit(0));
}

async function run(calls: Calls, name: string, argument: unknown): Promise<Omit<Answer, 'id'>> {
  try {
    return { value: await calls[name]?.(argument) };
  } catch (error) {
    return { error: error instanceof Error ? (error.stack ?? error.message) : String(error) };
  }
}

/** In the parent: one child, whose calls have the types of `T`. */
export class CalledChild<T extends Calls> {
  readonly #child: ChildProcess;
  readonly #name: string;
  readonly #pending = new Map<number, Deferred<unknown>>();
  #nextId = 1;
  #ended: string | undefined;

  constructor(name: string, file: URL) {
    this.#name = name;
    this.#child = fork(file, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'], execArgv: [] });
    this.#child.on('message', (answer: Answer) => this.#onAnswer(answer));
    this.#child.once('exit', (code, signal) => this.#onExit(`${name} ended with ${code ?? signal}`));
  }

  get name(): string {
    return this.#name;
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Rejects with what the child threw, or when it ends first. */
  call<K extends keyof T & string>(
    name: K,
    argument: Parameters<T[K]>[0],
  ): Promise<Awaited<ReturnType<T[K]>>> {
    const id = this.#nextId++;
    const pending = deferred<unknown>();
    if (this.#ended !== undefined) pending.reject(new Error(this.#ended));
    else {
      this.#pending.set(id, pending);
      this.#child.send({ id, name, argument } satisfies Call);
    }
    return pending.promise as Promise<Awaited<ReturnType<T[K]>>>;
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }

  #onAnswer({ id, value, error }: Answer): void {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    if (error === undefined) pending?.resolve(value);
    else pending?.reject(new Error(`${this.#name}: ${error}`));
  }

  #onExit(how: string): void {
    this.#ended = how;
    for (const pending of this.#pending.values()) pending.reject(new Error(how));
    this.#pending.clear();
  }
}
