import { write } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { promisify } from 'node:util';
import { waitAtMost } from '@muster/base';
import { foregroundClock } from '@muster/sdk/node-clock';
import type { Streams } from '../supervisor/program.ts';
import { openProgramStreams } from '../supervisor/program-streams.ts';
import { ServiceLog } from './service-log.ts';

const STDOUT = 1;
const QUEUED_BYTES_MAX = 16 * 2 ** 20;
const RETRY_MS = 10;
/** Cyan, yellow, green, magenta and blue, and their bright forms. */
const COLOURS = [36, 33, 32, 35, 34, 96, 93, 92, 95, 94];

/** Merges the output of programs. A reader that is too slow loses lines, so that neither a program nor the proxy waits for it. */
export class Output {
  readonly #hasColours = wantsColours();
  readonly #colours = new Map<string, number>();
  readonly #logs = new Map<string, ServiceLog>();
  readonly #queue: Buffer[] = [];
  /** Labels are padded to this width. */
  #width = 0;
  #queuedBytes = 0;
  #droppedBytes = 0;
  #writing: Promise<void> | undefined;

  /** Prints a line of this process. It is kept even while programs fill the queue. */
  readonly say = (text: string): void => {
    if (this.#queuedBytes > 2 * QUEUED_BYTES_MAX) this.#droppedBytes += text.length + 1;
    else this.#add(Buffer.from(`${text}\n`));
  };

  alignTo(labels: readonly string[]): void {
    this.#width = Math.max(this.#width, ...labels.map(({ length }) => length));
  }

  /** Opens the streams for one program of the service `key`. Each line of its output gets `label` before it. */
  open(key: string, label: string): Streams {
    const prefix = this.#formatPrefix(label);
    const log = this.findLog(key);
    const logPrefix = label === key ? '' : `${label} | `;
    return openProgramStreams((lines) => {
      log.append(addPrefix(logPrefix, lines));
      if (this.#queuedBytes > QUEUED_BYTES_MAX) this.#droppedBytes += lines.length + 1;
      else this.#add(Buffer.from(addPrefix(prefix, lines), 'latin1'));
    });
  }

  findLog(key: string): ServiceLog {
    const log = this.#logs.getOrInsertComputed(key, () => new ServiceLog());
    return log;
  }

  /** Resolves with whether everything was written within `timeoutMs`. */
  async flush(timeoutMs: number): Promise<boolean> {
    if (this.#writing) await waitAtMost(foregroundClock, timeoutMs, this.#writing);
    return this.#writing === undefined;
  }

  #formatPrefix(label: string): string {
    const colour = this.#colours.get(label) ?? (COLOURS[this.#colours.size % COLOURS.length] as number);
    this.#colours.set(label, colour);

    const prefix = `${label.padEnd(this.#width)} |`;
    return this.#hasColours ? `\x1b[${colour}m${prefix}\x1b[0m ` : `${prefix} `;
  }

  #add(bytes: Buffer): void {
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    this.#writing ??= this.#writeAll();
  }

  async #writeAll(): Promise<void> {
    while (this.#queue.length > 0) {
      let bytes = Buffer.concat(this.#queue.splice(0));
      while (bytes.length > 0) {
        const written = await writeSome(bytes);
        bytes = bytes.subarray(written);
        this.#queuedBytes -= written;
      }
      this.#reportDropped();
    }
    this.#writing = undefined;
  }

  #reportDropped(): void {
    const dropped = this.#droppedBytes;
    this.#droppedBytes = 0;
    if (dropped > 0) this.say(describeDropped(dropped));
  }
}

export function describeDropped(bytes: number): string {
  return `musterd: ${bytes} bytes of output were dropped, because they came faster than they were read`;
}

function addPrefix(prefix: string, lines: string): string {
  if (prefix === '') return `${lines}\n`;
  return `${prefix}${lines.replaceAll('\n', `\n${prefix}`)}\n`;
}

function wantsColours(): boolean {
  const { NO_COLOR, FORCE_COLOR } = process.env;
  const isForced = Boolean(FORCE_COLOR) && FORCE_COLOR !== '0';
  return !NO_COLOR && (isForced || isatty(STDOUT));
}

/**
 * Returns how many bytes are done with, which is all of them if the output is closed. It writes on another thread, because
 * `process.stdout` blocks the event loop while a terminal does not read.
 */
async function writeSome(bytes: Buffer): Promise<number> {
  try {
    const { bytesWritten } = await promisify(write)(STDOUT, bytes);
    return bytesWritten;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') return bytes.length;
    await pause(RETRY_MS);
    return 0;
  }
}
