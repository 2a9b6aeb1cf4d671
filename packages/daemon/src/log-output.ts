import { writeSync } from 'node:fs';
import { printable } from '@muster/base';

/** After a failure nothing is written for so long: a mount that is gone may take seconds to say so each time. */
const PAUSE_MS = 1000;
/** A reader of a pipe that is only slow gets so long to make room, for which everybody waits. */
const PATIENCE_MS = 20;

/** Nobody wakes who waits for it. */
const SLEEP = new Int32Array(new SharedArrayBuffer(4));

/** Where lines of a log go, one write each. */
type Write = (fd: number, bytes: Uint8Array) => number;

/**
 * Lines for a descriptor, written at once: what a process says just before it dies is what is looked for. A full disk, a
 * reader that has gone or does not keep up cost lines, and never the process; the next line that gets through is preceded
 * by one that `lost` makes of their number.
 */
export class LogOutput {
  readonly #fd: number;
  readonly #lost: (lines: number, reason: string) => string;
  readonly #write: Write;
  #missing = 0;
  #reason = '';
  #pausedUntilMs = 0;
  /** The last write ended within its line. */
  #torn = false;

  constructor(fd: number, lost: (lines: number, reason: string) => string, write: Write = writeSync) {
    this.#fd = fd;
    this.#lost = lost;
    this.#write = write;
  }

  /** What others have sent is among it, and JSON leaves some of what terminals obey as it is. */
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
