import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { OwnerQueue } from '@muster/base';

/** This many unfinished handshakes are read at a time. A step of one takes up to a millisecond. */
const READING_MAX = 16;
/** How long they are read before others get their turn. */
export const TURN_MS = 2;

/**
 * Node has no public way to stop reading a socket during its handshake, or to find the socket under a TLS socket.
 * Versions 22 to 26 have these members. If a later one lacks them, handshakes take no turns.
 */
type Internals = {
  readonly _handle?: { readStart(): void; readStop(): void } | null;
  readonly _parent?: Socket;
};

/**
 * Limits the TLS handshakes that one turn of the event loop can work on. Node does that work as soon as bytes arrive,
 * so thousands of open connections that began at the same moment would stop the thread for seconds.
 */
export class HandshakeTurns {
  readonly #reading = new Set<Socket>();
  readonly #stopped = new Set<Socket>();
  /** The order of the stopped sockets, by address. It may still list some that have closed. */
  readonly #order = new OwnerQueue<Socket>();
  #timer: NodeJS.Timeout | undefined;
  #isOff = false;

  /** Call this with the socket that TLS is about to take over. */
  begin(socket: Socket): void {
    const handle = (socket as Internals)._handle;
    if (this.#isOff || !handle?.readStart || !handle.readStop) return;
    this.#reading.add(socket);
    socket.once('close', () => this.#reading.delete(socket) || this.#stopped.delete(socket));
    if (this.#reading.size > READING_MAX) this.#schedule();
  }

  end(secure: TLSSocket): void {
    const socket = (secure as Internals)._parent;
    if (!socket) return this.#turnOff();
    this.#reading.delete(socket);
    if (this.#stopped.delete(socket)) (socket as Internals)._handle?.readStart();
  }

  #turnOff(): void {
    this.#isOff = true;
    for (const socket of this.#stopped) (socket as Internals)._handle?.readStart();
    this.#stopped.clear();
    this.#reading.clear();
  }

  #schedule(): void {
    this.#timer ??= setTimeout(() => this.#rotate(), TURN_MS).unref();
  }

  #rotate(): void {
    this.#timer = undefined;
    for (const socket of this.#reading) {
      (socket as Internals)._handle?.readStop();
      this.#stopped.add(socket);
      this.#order.push({ address: socket.remoteAddress, connection: socket }, socket);
    }
    this.#reading.clear();
    while (this.#reading.size < READING_MAX && this.#order.size > 0) {
      const socket = this.#order.shift() as Socket;
      if (!this.#stopped.delete(socket)) continue;
      (socket as Internals)._handle?.readStart();
      this.#reading.add(socket);
    }
    if (this.#order.size > 0) this.#schedule();
  }
}
