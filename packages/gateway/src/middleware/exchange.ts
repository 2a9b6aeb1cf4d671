/** The parts of Node's request and response that a unary call uses. The client port's short way has no others. */
import type { IncomingMessage } from 'node:http';

export type RequestHead = Pick<IncomingMessage, 'url' | 'headers' | 'socket'>;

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
