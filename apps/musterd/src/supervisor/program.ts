import type { ChildProcess, SpawnOptions, StdioOptions } from 'node:child_process';
import { type Environment, orElse } from '@muster/base';
import { areForeign, isDefunct } from '@muster/cli/process-tree';
import { WatchedProgram } from '@muster/cli/watchdog';
import {
  DEADLINES,
  type ExitStatus,
  type Fault,
  type GroupState,
  type Program,
  type Signal,
} from '@muster/supervisor';
import { listListeners } from './sockets.ts';

/** The input and the output of one program. */
export type Streams = {
  readonly stdio: StdioOptions;
  /** This is called once the program has its descriptors, or has failed to start. */
  onStart?(child: ChildProcess | undefined): void;
  /** Resolves when the output of the ended program has been read, or soon. */
  flush?(): Promise<void>;
  readTail?(): string;
};

/** A program and its children in their own process group, which the terminal's Ctrl-C does not reach. */
export class ProcessGroup implements Program {
  readonly #exit = Promise.withResolvers<ExitStatus>();
  readonly exited = this.#exit.promise;
  readonly #process: ChildProcess | undefined;
  readonly #streams: Streams;
  /** A server that a daemon starts for the program, as Gradle's does, is known only by this one's id in its environment. */
  readonly #watched = new WatchedProgram(DEADLINES.stop.watchdogGraceMs);

  /** The group ends when this process does, even by SIGKILL. It never throws. With a `Fault` in place of the command, it has ended at once. */
  constructor(
    command: readonly string[] | Fault,
    env: Environment,
    cwd: string | undefined,
    streams: Streams,
  ) {
    this.#streams = streams;
    if ('reason' in command) this.#exit.resolve({ status: 1, error: command.reason });
    else this.#process = this.#spawn(command, { stdio: streams.stdio, cwd, env });
    streams.onStart?.(this.#process);
  }

  #spawn([file = '', ...args]: readonly string[], options: SpawnOptions): ChildProcess | undefined {
    const fail = (error: unknown) => this.#exit.resolve(describeFailedStart(file, error as Error));

    try {
      const child = this.#watched.spawn(file, args, { ...options, detached: true });
      child.once('exit', (status, signal) =>
        this.#exit.resolve(signal ? { signal } : { status: status ?? 1 }),
      );
      return child.on('error', (error) => child.pid ?? fail(error));
    } catch (error) {
      fail(error);
      return undefined;
    }
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  /** Whether only other programs listen on a port. */
  async hasLost(port: number): Promise<boolean> {
    return areForeign(await listListeners(port), this.pid as number, this.#watched.id);
  }

  /** The program is responsible for its children until it exits. Afterwards they get the signal. */
  signal(signal: Signal): void {
    if (!this.#signalProcess(signal)) this.#signalOwnGroup(signal);
  }

  signalGroup(signal: Signal): void {
    // On platforms without process groups, signal just the program.
    if (!this.#signalOwnGroup(signal)) this.#signalProcess(signal);
  }

  async inspectGroup(): Promise<GroupState> {
    if (this.#signalOwnGroup(0) && !isDefunct(this.pid as number)) return 'running';

    this.release();
    await this.#streams.flush?.();
    return signalProcessGroup(this.pid, 0) ? 'defunct' : 'gone';
  }

  readTail(): string {
    return this.#streams.readTail?.() ?? '';
  }

  /** Sends no more signals to a group that has ended, because the system may give its id to another. */
  release(): void {
    this.#watched.release();
  }

  #signalProcess(signal: Signal): boolean {
    return this.pid !== undefined && this.#process?.kill(signal as NodeJS.Signals) === true;
  }

  #signalOwnGroup(signal: Signal | 0): boolean {
    return this.#watched.isWatched && signalProcessGroup(this.pid, signal);
  }
}

/** Returns whether any process received the signal. */
function signalProcessGroup(group: number | undefined, signal: Signal | 0): boolean {
  return group !== undefined && orElse(() => process.kill(-group, signal), false);
}

/** The statuses are those of a shell. */
export function describeFailedStart(file: string, { code, message }: NodeJS.ErrnoException): ExitStatus {
  if (code === 'ENOENT') return { status: 127, error: `cannot run ${file}: there is no such program` };
  return { status: 126, error: `cannot run ${file}: ${message}` };
}
