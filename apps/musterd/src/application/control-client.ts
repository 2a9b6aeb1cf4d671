import type { Socket } from 'node:net';
import { describeDropped } from './output.ts';

/** A command that leaves more than this unread loses output, so that `up` neither waits nor grows. */
const UNREAD_BYTES_MAX = 4 * 2 ** 20;

/** `up` sends any number of lines with `output`, and then one with `result` or `error`. */
export type ControlAnswer = {
  /** Bytes for the command's standard output, as Latin-1. */
  readonly output?: string;
  readonly result?: unknown;
  readonly error?: { readonly message: string; readonly exitCode: number };
};

/** The command at the other end of a connection. */
export class ControlClient {
  /** Resolves when the command has gone. */
  readonly gone: Promise<void>;
  /** Whether the command has sent a second line, which says that it leaves in order. */
  hasFinished = false;
  readonly #socket: Socket;
  #droppedBytes = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.gone = new Promise((resolve) => socket.once('close', () => resolve()));
    socket.on('drain', () => this.#reportDropped());
  }

  readonly say = (text: string): void => this.print(Buffer.from(`${text}\n`).toString('latin1'));

  /** Prints bytes, which are given as Latin-1. */
  readonly print = (output: string): void => {
    if (this.#socket.writableLength > UNREAD_BYTES_MAX) this.#droppedBytes += output.length;
    else this.send({ output });
  };

  send(answer: ControlAnswer): void {
    this.#socket.write(`${JSON.stringify(answer)}\n`);
  }

  #reportDropped(): void {
    if (this.#droppedBytes === 0) return;
    this.say(describeDropped(this.#droppedBytes));
    this.#droppedBytes = 0;
  }
}
