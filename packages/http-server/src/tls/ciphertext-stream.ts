import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

type Done = (error?: Error | null) => void;

/**
 * The stream between a TCP socket and Node's TLS. Given the socket itself, TLS would read it in native code, where
 * nothing can look at the input or limit the time spent on it.
 */
export class CiphertextStream extends Duplex {
  readonly #socket: Socket;

  /** `filter` gets every chunk of input, and returns what TLS is to read now. */
  constructor(socket: Socket, filter: (chunk: Buffer) => Buffer | undefined) {
    // Input that TLS does not want yet stays with the socket, where it is paced and charged.
    super({ readableHighWaterMark: 0, allowHalfOpen: false });
    this.#socket = socket;
    // Only TLS knows when the last response has been written.
    socket.allowHalfOpen = true;
    socket.on('data', (chunk: Buffer) => {
      const bytes = this.destroyed ? undefined : filter(chunk);
      if (bytes !== undefined && bytes.length > 0 && !this.push(bytes)) socket.pause();
    });
    socket.on('end', () => this.push(null));
    socket.on('error', () => {});
    socket.on('close', () => this.destroy());
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _write(chunk: Buffer, _encoding: string, done: Done): void {
    this.#socket.write(chunk, done);
  }

  override _writev(chunks: { readonly chunk: Buffer }[], done: Done): void {
    this.#socket.cork();
    for (const [i, { chunk }] of chunks.entries())
      this.#socket.write(chunk, i === chunks.length - 1 ? done : undefined);
    this.#socket.uncork();
  }

  override _final(done: Done): void {
    this.#socket.end(done);
  }

  override _destroy(_error: Error | null, done: Done): void {
    this.#socket.destroy();
    // TLS needs only the `close` event. An `error` event may come when it has stopped listening.
    done();
  }
}
