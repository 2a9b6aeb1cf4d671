import { constants } from 'node:os';
import { AssertionFailed, SAME_SIGNAL_MS } from '@muster/base';
import { StartRefused } from '@muster/process';
import type { Logger } from './logger.ts';

type Stoppable = { stop(): Promise<void> };

/**
 * etcd ignores these, so hooks such as log rotation may send them. Without a listener, SIGUSR1 opens Node's debugger to
 * every local user, and the others end the process.
 */
const IGNORED = ['SIGUSR1', 'SIGUSR2', 'SIGALRM'] as const;
/** A stop that is still under way says so this often. */
const SLOW_STOP_MS = 15_000;
const SLOW_STOP_TEXTS = {
  member: 'still stopping, perhaps because the disk hangs: SIGKILL loses no acknowledged write',
  gateway:
    'still stopping, which can take --shutdown-delay plus --shutdown-timeout: a second signal ends the gateway at once',
};

/** Ends the process: gracefully on the first signal, at once on a second signal or an unexpected error. */
export class Lifecycle {
  /** Set this when the start is complete. Until then a signal ends the process at once. */
  server: Stoppable | undefined;
  readonly #log: Logger;
  readonly #slowStopText: string;
  #stopping = false;
  #signalledMs = Number.NEGATIVE_INFINITY;

  constructor(log: Logger, role: 'member' | 'gateway') {
    this.#log = log;
    this.#slowStopText = SLOW_STOP_TEXTS[role];
    // If a library lets input pollute this prototype, only that request fails. Freezing it would break ordinary code.
    Object.preventExtensions(Object.prototype);
    // lmdb reports a failed write on the console, which may lie on the same full disk.
    for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
    process.on('uncaughtException', this.fatal);
    process.on('unhandledRejection', this.fatal);
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => this.#onSignal(signal));
    for (const signal of IGNORED) process.on(signal, () => log.info({ signal }, 'ignored a signal'));
  }

  /** Exits without cleaning up. That loses nothing, because every acknowledged write is on disk. */
  readonly fatal = (error: unknown): never => {
    const text = error instanceof AssertionFailed ? 'a broken invariant' : 'an unexpected error';
    this.#log.fatal({ err: error }, `${text} ends this process`);
    process.exit(1);
  };

  /** Stops the server and exits with `status`. Does nothing while the server is starting or stopping. */
  stop(status: number, beforeExit?: () => void): void {
    if (this.#stopping || !this.server) return;
    this.#stopping = true;
    setInterval(() => this.#log.warn({}, this.#slowStopText), SLOW_STOP_MS).unref();
    this.server.stop().then(() => {
      beforeExit?.();
      process.exit(status);
    }, this.fatal);
  }

  #onSignal(signal: NodeJS.Signals): void {
    if (performance.now() - this.#signalledMs < SAME_SIGNAL_MS) return;
    this.#signalledMs = performance.now();
    if (this.#stopping || !this.server) {
      this.#log.warn({ signal }, this.#stopping ? 'cut short by a second signal' : 'stopped while starting');
      process.exit(128 + constants.signals[signal]);
    }
    this.#log.info({ signal }, 'stopping');
    this.stop(0);
  }
}

/** Prints why the start failed, and exits. Only an error other than `StartRefused` gets a stack trace. */
export function failStart(error: unknown, describe = ({ message }: StartRefused) => `${message}\n`): never {
  if (error instanceof StartRefused) {
    process.stderr.write(describe(error));
    process.exit(error.exitCode);
  }
  process.stderr.write(`${error instanceof Error ? (error.stack ?? error.message) : String(error)}\n`);
  process.exit(1);
}
