/** Notices when the server of a registered instance ends, so that the next program at its port gets no request. */
import { connect, type Socket } from 'node:net';
import { hostAndPort } from '@muster/contract';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '@muster/services';
import { formatConfirmation, formatQuestion } from './confirmation-exchange.ts';
import { runDirectly, type Untraced } from './untraced.ts';

/** The connection is closed after this long without a request, and a question is given up after this long without an answer. */
const IDLE_MS = 60_000;

type Resume = (error?: Error) => void;

/**
 * A server that has once confirmed its service gets requests only while a connection on which it has done so is open. The first request
 * does not wait, because the server may be unable to confirm, as it is behind a reverse proxy. It is then not asked again.
 */
export class ServerConfirmation {
  readonly #url: string;
  readonly #name: string;
  readonly #untraced: Untraced;
  #ability: 'unknown' | 'confirms' | 'unable' = 'unknown';
  #socket: Socket | undefined;
  /** Whether `#socket` has brought the confirmation. */
  #isConfirmed = false;
  #wasUsed = false;
  /** Each belongs to a call in flight. */
  #waiting: Resume[] = [];

  /** `url` has the scheme `http`, and `name` is `NAMESPACE/SERVICE`. */
  constructor(url: string, name: string, untraced: Untraced = runDirectly) {
    this.#url = url;
    this.#name = name;
    this.#untraced = untraced;
  }

  /** Returns whether a request may be sent at once. Otherwise it must `wait`. */
  admit(): boolean {
    this.#wasUsed = true;
    if (this.#ability !== 'unable') this.#socket ??= this.#untraced(() => this.#ask());
    return this.#isConfirmed || this.#ability !== 'confirms';
  }

  /** Calls `resume` when the server has confirmed, or with an error. A program that does not confirm counts as a closed port. */
  wait(resume: Resume): void {
    this.#socket?.ref();
    this.#waiting.push(resume);
  }

  /** Closes the connection, unless a request waits for it. */
  release(): void {
    if (this.#socket && this.#waiting.length === 0) this.#end(this.#socket);
  }

  #ask(): Socket {
    const { host, port = 80 } = hostAndPort({ url: this.#url }) ?? {};
    const socket = connect({ host, port, timeout: INSTANCE_CONNECT_TIMEOUT_MS }).unref();
    const expected = formatConfirmation(this.#name);
    let received = '';

    socket.on('connect', () => socket.setTimeout(IDLE_MS).write(formatQuestion(this.#name)));
    socket.on('data', (chunk: Buffer) => {
      received += chunk.toString('latin1');
      if (received === expected) this.#onConfirmed(socket);
      else if (!expected.startsWith(received)) this.#onDenied(socket);
    });
    socket.on('end', () => this.#onDenied(socket));
    socket.on('error', (error) => this.#end(socket, error));
    socket.on('timeout', () => this.#onTimeout(socket));
    return socket;
  }

  #onConfirmed(socket: Socket): void {
    this.#ability = 'confirms';
    this.#isConfirmed = true;
    socket.unref();
    for (const resume of this.#waiting.splice(0)) resume();
  }

  #onDenied(socket: Socket): void {
    if (this.#ability === 'unknown') this.#ability = 'unable';
    const text = `the program at ${this.#url} does not confirm that it serves ${this.#name}`;
    this.#end(socket, Object.assign(new Error(text), { code: 'ECONNREFUSED' }));
  }

  #onTimeout(socket: Socket): void {
    const isNeeded = this.#isConfirmed && this.#wasUsed;
    this.#wasUsed = false;
    if (isNeeded) return void socket.setTimeout(IDLE_MS);

    const text = `${this.#url} does not answer`;
    this.#end(socket, Object.assign(new Error(text), { code: 'UND_ERR_CONNECT_TIMEOUT' }));
  }

  #end(socket: Socket, error?: Error): void {
    socket.destroy();
    if (socket !== this.#socket) return;

    this.#socket = undefined;
    this.#isConfirmed = false;
    for (const resume of this.#waiting.splice(0)) resume(error);
  }
}
