import { writeSync } from 'node:fs';
import { printable } from '@muster/base';

/** Writing pauses after a failure, because each write to a broken mount may block for seconds. */
const PAUSE_MS = 1000;
/** The longest time that the process blocks for the slow reader of a pipe. */
const PATIENCE_MS = 20;

/** `Atomics.wait` on this array is a synchronous sleep. */
const SLEEP = new Int32Array(new SharedArrayBuffer(4));

type Write = (fd: number, bytes: Uint8Array) => number;

/**
 * Writes log lines synchronously, so that the last lines before a crash are kept. If the disk is full or the reader is
 * gone or slow, lines are dropped. The next successful write begins with a line from `lost` that counts them.
 */
export class LogOutput {
  readonly #fd: number;
  readonly #lost: (lines: number, reason: string) => string;
  readonly #write: Write;
  #missing = 0;
  #reason = '';
  #pausedUntilMs = 0;
  /** The last write stopped in the middle of a line. */
  #torn = false;

  constructor(fd: number, lost: (lines: number, reason: string) => string, write: Write = writeSync) {
    this.#fd = fd;
    this.#lost = lost;
    this.#write = write;
  }

  /** Escapes terminal control characters, which clients can inject and JSON does not fully escape. */
  write(text: string): void {
    const line = `${printable(text.trimEnd())}\n`;
    if (this.#missing > 0 && performance.now() < this.#pausedUntilMs) {
      this.#missing++;
      return;
    }
    const before = this.#missing === 0 ? '' : this.#lost(this.#missing, this.#reason);
    try {
      this.#writeAll(Buffer.from(`${this.#torn ? '\n' : ''}${before}${line}`));
      this.#missing = 0;
    } catch (error) {
      this.#missing++;
      this.#reason = (error as Error).message;
      this.#pausedUntilMs = performance.now() + PAUSE_MS;
    }
  }

  #writeAll(bytes: Uint8Array): void {
    let written = 0;
    const untilMs = performance.now() + PATIENCE_MS;
    while (written < bytes.length) {
      try {
        written += this.#write(this.#fd, bytes.subarray(written));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'EAGAIN' && performance.now() < untilMs) {
          Atomics.wait(SLEEP, 0, 0, 1);
          continue;
        }
        if (written > 0) this.#torn = true;
        throw error;
      }
    }
    this.#torn = false;
  }
}
