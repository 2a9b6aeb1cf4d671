/** Closes WebSockets in their instance's stead. The client gets a close frame, and its answer tells the instance. */
import type { Readable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import type { Target } from '../pick/target.ts';
import { type ConnectionDrains, closeAfterGrace } from './drains.ts';

/** A close frame with the code 1001, "going away" (RFC 6455, 7.4.1). */
export const GOING_AWAY = Uint8Array.of(0x88, 0x02, 0x03, 0xe9);
const HANDSHAKE_MS = 1_000;

const closers = new Map<Readable, () => void>();

/** Closes all WebSockets from this process to instances. Resolves when they have ended, or after a second. */
export async function closeWebSockets(): Promise<void> {
  const ends = [...closers.keys()].map((socket) => new Promise((resolve) => socket.once('close', resolve)));
  for (const close of closers.values()) close();
  await Promise.race([Promise.all(ends), pause(HANDSHAKE_MS, undefined, { ref: false })]);
}

/** Returns the length of the payload, or `undefined` while the header of a server's frame is incomplete (RFC 6455, 5.2). */
function readLength([, length, ...extended]: readonly number[]): number | undefined {
  if (length === undefined || length < 126) return length;
  return extended.length < (length === 126 ? 2 : 8) ? undefined : extended.reduce((a, b) => a * 256 + b);
}

/** Follows an instance's frames, to put a close frame between two of them when it drains. `head` has been read from `socket` already. */
export function followWebSocket(
  socket: Readable,
  target: Target,
  drains: ConnectionDrains,
  head?: Buffer,
): void {
  const closer = new WebSocketCloser(socket.push.bind(socket), target);
  if (head) closer.scan(head);
  if (socket.readableLength > 0) socket.unshift(closer.scan(socket.read(socket.readableLength)));
  socket.push = (chunk: Buffer | null) => closer.pass(chunk);

  const close = () => closer.close();
  const off = drains.follow(target.identity, closeAfterGrace(close));
  closers.set(socket, close);
  socket.once('close', () => {
    off();
    closers.delete(socket);
  });
}

/** Stands between a socket and its reader, and knows where each frame of the instance ends. */
class WebSocketCloser {
  readonly #push: Readable['push'];
  readonly #target: Target;
  /** The bytes of a frame's header, while that header is incomplete. */
  #header: number[] = [];
  #payloadLeft = 0;
  #state: 'open' | 'closing' | 'closed' | 'closedByInstance' = 'open';

  constructor(push: Readable['push'], target: Target) {
    this.#push = push;
    this.#target = target;
  }

  /** Passes a chunk of the instance on, or its end for `null`. Returns whether the reader has room for more. */
  pass(chunk: Buffer | null): boolean {
    if (chunk === null) {
      if (this.#target.instance.status === 'draining') this.close();
      this.#state = 'closedByInstance';
    }
    if (this.#state === 'closed') return true;

    const hasRoom = this.#push(chunk && this.scan(chunk));
    if (this.#isDue) this.close();
    return hasRoom;
  }

  /** Gives the reader a close frame, at once or after the frame that is under way. */
  close(): void {
    if (this.#state === 'open') this.#state = 'closing';
    if (!this.#isDue) return;

    this.#state = 'closed';
    this.#push(GOING_AWAY);
    setTimeout(this.#push, HANDSHAKE_MS, null).unref();
  }

  /** Follows the frames in a chunk. Returns the part of the chunk that precedes the close frame. */
  scan(chunk: Buffer): Buffer {
    let at = 0;
    while (at < chunk.length && !this.#isDue) {
      if (this.#payloadLeft === 0) {
        this.#addToHeader(chunk[at] as number);
        at++;
      }

      const skipped = Math.min(this.#payloadLeft, chunk.length - at);
      at += skipped;
      this.#payloadLeft -= skipped;
    }
    return chunk.subarray(0, at);
  }

  #addToHeader(byte: number): void {
    this.#header.push(byte);
    if (this.#header[0] === GOING_AWAY[0]) this.#state = 'closedByInstance';

    const length = readLength(this.#header);
    if (length === undefined) return;
    this.#payloadLeft = length;
    this.#header = [];
  }

  /** Whether the close frame is wanted, and no frame is under way. */
  get #isDue(): boolean {
    return this.#state === 'closing' && this.#payloadLeft === 0 && this.#header.length === 0;
  }
}
