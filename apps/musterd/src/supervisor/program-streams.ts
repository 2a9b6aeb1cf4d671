import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { orElse, waitAtMost } from '@muster/base';
import { foregroundClock } from '@muster/sdk/node-clock';
import type { Streams } from './program.ts';

/** A longer line is broken. */
const LINE_BYTES_MAX = 2 ** 16;
/** A line without an end is printed after this long a silence, because it may be a question to the user. */
const PROMPT_MS = 2_000;
/** This much of a program's latest output explains its failure. */
const TAIL = { bytes: 4096, lines: 20 };
/** A daemon may keep the pipe of an ended program open, so the rest of the output is awaited only this long. */
const FLUSH_MS = 100;
/** A program's input stays open and empty, because watchers such as `esbuild --watch` quit at its end. */
const INPUT = 'pipe';

/**
 * Opens one pipe for a program's standard output and error. `print` gets whole lines without the last line feed, as Latin-1, which
 * keeps any bytes as they are. Without a temporary folder, the program writes to the output of this process itself.
 */
export function openProgramStreams(print: (lines: string) => void): Streams {
  return orElse<Streams>(() => openPipedStreams(INPUT, print), { stdio: [INPUT, 'inherit', 'inherit'] });
}

/** Does the same, but throws if it cannot make the pipe. */
export function openPipedStreams(input: 'pipe' | 'ignore', print: (lines: string) => void): Streams {
  const [reading, writing] = openPipe();
  const reader = new LineReader(new Socket({ fd: reading, writable: false }), print);
  return {
    stdio: [input, writing, writing],
    onStart: () => closeSync(writing),
    flush: () => waitAtMost(foregroundClock, FLUSH_MS, reader.closed),
    readTail: () => reader.readTail(),
  };
}

class LineReader {
  readonly closed: Promise<void>;
  readonly #print: (lines: string) => void;
  /** The line that has not ended yet. */
  #rest = '';
  #tail = '';

  constructor(pipe: Socket, print: (lines: string) => void) {
    this.#print = print;
    pipe.setEncoding('latin1').on('error', () => {});
    pipe.setTimeout(PROMPT_MS).on('timeout', () => this.#printRest());
    pipe.on('data', (text: string) => {
      this.#take(text);
      // Calls are served between two chunks.
      pipe.pause();
      setImmediate(() => pipe.resume());
    });
    this.closed = new Promise((resolve) => pipe.on('close', resolve)).then(() => this.#printRest());
  }

  readTail(): string {
    // The end of a password would not be recognised as one.
    const whole = this.#tail.length < TAIL.bytes ? this.#tail : this.#tail.replace(/^[^ \n]*/, '');
    const text = Buffer.from(whole, 'latin1').toString();
    return text.trimEnd().split('\n').slice(-TAIL.lines).join('\n');
  }

  #take(text: string): void {
    this.#tail = (this.#tail + text).slice(-TAIL.bytes);
    this.#rest += text;

    const end = this.#rest.lastIndexOf('\n');
    if (end >= 0) {
      this.#print(this.#rest.slice(0, end));
      this.#rest = this.#rest.slice(end + 1);
    }
    if (this.#rest.length > LINE_BYTES_MAX) this.#printRest();
  }

  #printRest(): void {
    if (this.#rest !== '') this.#print(this.#rest);
    this.#rest = '';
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
