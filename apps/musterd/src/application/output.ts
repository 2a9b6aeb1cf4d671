/** Merges the output of programs. A reader that is too slow loses lines, so that neither a program nor the proxy waits for it. */
import { execFileSync } from 'node:child_process';
import { constants, mkdtempSync, openSync, rmSync, write } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { promisify } from 'node:util';
import { orElse } from '@muster/base';

const QUEUED_BYTES_MAX = 16 * 2 ** 20;
/** A longer line is broken, and this much of a program's latest output is kept. */
const LINE_BYTES_MAX = 2 ** 16;
const TAIL = { bytes: 4096, lines: 20 };
const RETRY_MS = 10;
/** Cyan, yellow, green, magenta and blue, and their bright forms. */
const COLOURS = [36, 33, 32, 35, 34, 96, 93, 92, 95, 94];

export class Output {
  /** Names are padded to this width. */
  width = 0;
  readonly #hasColours = !process.env.NO_COLOR && (isatty(1) || /^[^0]/.test(process.env.FORCE_COLOR ?? ''));
  readonly #colours = new Map<string, number>();
  readonly #queue: Buffer[] = [];
  #queuedBytes = 0;
  #droppedBytes = 0;
  #writing: Promise<void> | undefined;

  /** Prints a line of this process. It is kept even while programs fill the queue. */
  readonly say = (text: string): void => this.#add(Buffer.from(`${text}\n`), 2 * QUEUED_BYTES_MAX);

  /**
   * Returns the descriptor for the standard output and error of one program, which the caller closes once the program has it.
   * `readTail` returns the program's last lines. Without a temporary folder, the program writes to this process's output itself.
   */
  open(name: string): { readonly fd?: number; readTail(): Promise<string> } {
    const prefix = this.#formatPrefix(name);
    const [reading, fd] = orElse(openPipe, undefined) ?? [];
    if (fd === undefined) return { readTail: async () => '' };
    // Latin-1 keeps the bytes, also of a character that two chunks share.
    const pipe = new Socket({ fd: reading, writable: false }).setEncoding('latin1').on('error', () => {});
    let [rest, tail] = ['', ''];
    const print = (lines: string) => {
      if (this.#queuedBytes > QUEUED_BYTES_MAX) this.#droppedBytes += lines.length + 1;
      else
        this.#add(
          Buffer.from(`${prefix}${lines.replaceAll('\n', `\n${prefix}`)}\n`, 'latin1'),
          QUEUED_BYTES_MAX,
        );
    };
    pipe.on('data', (text: string) => {
      tail = (tail + text).slice(-TAIL.bytes);
      rest += text;
      const end = rest.lastIndexOf('\n');
      if (end >= 0 || rest.length > LINE_BYTES_MAX) print(end < 0 ? rest : rest.slice(0, end));
      if (end >= 0 || rest.length > LINE_BYTES_MAX) rest = end < 0 ? '' : rest.slice(end + 1);
      // Calls are served between two chunks.
      pipe.pause();
      setImmediate(() => pipe.resume());
    });
    const closed = new Promise((resolve) => pipe.on('close', () => resolve(rest && print(rest))));
    const readTail = async () => {
      await Promise.race([closed, pause(10 * RETRY_MS)]);
      return Buffer.from(tail, 'latin1').toString().trimEnd().split('\n').slice(-TAIL.lines).join('\n');
    };
    return { fd, readTail };
  }

  /** Resolves with whether everything was written within `timeoutMs`. */
  flush(timeoutMs: number): Promise<boolean> {
    return Promise.race([Promise.resolve(this.#writing).then(() => true), pause(timeoutMs, false)]);
  }

  #formatPrefix(name: string): string {
    if (!this.#colours.has(name))
      this.#colours.set(name, COLOURS[this.#colours.size % COLOURS.length] as number);
    const prefix = `${name.padEnd(this.width)} |`;
    return this.#hasColours ? `\x1b[${this.#colours.get(name)}m${prefix}\x1b[0m ` : `${prefix} `;
  }

  #add(bytes: Buffer, queuedBytesMax: number): void {
    if (this.#queuedBytes > queuedBytesMax) return void (this.#droppedBytes += bytes.length);
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    this.#writing ??= this.#writeAll();
  }

  /** Writes on another thread, because `process.stdout` blocks the event loop while a terminal does not read. */
  async #writeAll(): Promise<void> {
    while (this.#queue.length > 0) {
      for (let bytes = Buffer.concat(this.#queue.splice(0)); bytes.length > 0; ) {
        const written = await promisify(write)(1, bytes).then(
          ({ bytesWritten }) => bytesWritten,
          ({ code }) => (code === 'EAGAIN' ? pause(RETRY_MS, 0) : bytes.length),
        );
        bytes = bytes.subarray(written);
        this.#queuedBytes -= written;
      }
      const dropped = this.#droppedBytes;
      this.#droppedBytes = 0;
      if (dropped > 0)
        this.say(
          `musterd: ${dropped} bytes of output were dropped, because they came faster than they were read`,
        );
    }
    this.#writing = undefined;
  }
}

/** Returns both ends of a pipe. Node's own pipes are sockets, which a program cannot open as /dev/stderr. */
function openPipe(): [reading: number, writing: number] {
  const folder = mkdtempSync(join(tmpdir(), 'musterd-'));
  const path = join(folder, 'output');
  try {
    execFileSync('mkfifo', [path]);
    return [openSync(path, constants.O_RDONLY | constants.O_NONBLOCK), openSync(path, constants.O_WRONLY)];
  } finally {
    rmSync(folder, { recursive: true });
  }
}
