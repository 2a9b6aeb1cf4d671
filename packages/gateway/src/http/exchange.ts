/** The parts of Node's request and response that a unary call uses. The client port's fast path has no others. */
import type { IncomingMessage } from 'node:http';
import type { BodyChunk } from './reply.ts';

export type IncomingHead = Pick<IncomingMessage, 'method' | 'url' | 'headers' | 'socket'>;

export type Responder = {
  readonly destroyed: boolean;
  readonly headersSent: boolean;
  readonly writableNeedDrain: boolean;
  writeHead(status: number, headers: string[]): unknown;
  write(text: string): boolean;
  end(): unknown;
  end(text: string, encoding: 'utf8' | 'latin1'): unknown;
  destroy(): unknown;
  on(event: 'drain' | 'close', listener: () => void): unknown;
  off(event: 'drain' | 'close', listener: () => void): unknown;
};

export type FastPathResponder = Responder & {
  write(bytes: Uint8Array): boolean;
  /** Sends a whole response with its `Content-Length`, unless the client has left. */
  send(status: number, headers: string[], body: readonly BodyChunk[]): void;
};
