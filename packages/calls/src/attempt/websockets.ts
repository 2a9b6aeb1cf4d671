/** Closes WebSockets in their instance's stead. The client gets a close frame, and its answer tells the instance. */
import type { Readable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import type { Target } from '../pick/target.ts';
import { closeAfterGrace, type Drains } from './drains.ts';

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
export function followWebSocket(socket: Readable, target: Target, drains: Drains, head?: Buffer): void {
  const push = socket.push.bind(socket);
  const header: number[] = [];
  let payloadLeft = 0;
  let state: 'open' | 'closing' | 'closed' | 'closedByInstance' = 'open';
  const isDue = () => state === 'closing' && payloadLeft === 0 && header.length === 0;
  /** Returns the part of the chunk that precedes the close frame. */
  const scan = (chunk: Buffer) => {
    let at = 0;
    while (at < chunk.length && !isDue()) {
      if (payloadLeft === 0) header.push(chunk[at++] as number);
      if (header[0] === GOING_AWAY[0]) state = 'closedByInstance';
      if (readLength(header) !== undefined) payloadLeft = readLength(header.splice(0)) as number;
      const skipped = Math.min(payloadLeft, chunk.length - at);
      at += skipped;
      payloadLeft -= skipped;
    }
    return chunk.subarray(0, at);
  };
  const close = () => {
    if (state === 'open') state = 'closing';
    if (!isDue()) return;
    state = 'closed';
    push(GOING_AWAY);
    setTimeout(push, HANDSHAKE_MS, null).unref();
  };
  if (head) scan(head);
  if (socket.readableLength > 0) socket.unshift(scan(socket.read(socket.readableLength)));
  socket.push = (chunk: Buffer | null) => {
    if (chunk === null) {
      if (target.instance.status === 'draining') close();
      state = 'closedByInstance';
    }
    const hasRoom = state === 'closed' || push(chunk && scan(chunk));
    if (isDue()) close();
    return hasRoom;
  };
  const off = drains.follow(target.identity, closeAfterGrace(close));
  closers.set(socket, close);
  socket.once('close', off).once('close', () => closers.delete(socket));
}
