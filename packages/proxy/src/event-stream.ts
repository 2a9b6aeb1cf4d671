/** Finds the gaps between server-sent events (HTML Standard, 9.2.5), so that a drain can end a stream without cutting an event. */
import { readHeader } from '@muster/calls';
import type { MessageHead } from './exchange.ts';

const LF = 0x0a;
const CR = 0x0d;
const COLON = 0x3a;

/** Whether a response has readable events, and its client will ask again after its end. The answer to a POST ends by itself. */
export function isEndlessEventStream(method: string, status: number, head: MessageHead): boolean {
  const { 'content-type': type = '', 'content-length': length } = head.parsedHeaders;
  if (method !== 'GET' || status !== 200 || length !== undefined) return false;
  if (!/^text\/event-stream\b/i.test(type)) return false;

  return /^(?:identity|none)?$/i.test(readHeader(head.headers, 'content-encoding') ?? '');
}

export class EventStreamScanner {
  /** Set this to make the stream end at its next gap. */
  isClosing = false;
  /** Whether a field has come since the last blank line. A comment is no field. */
  #isInEvent = false;
  #previous = LF;

  /** Whether the stream is closing, and has reached a gap. */
  get isAtEnd(): boolean {
    return this.isClosing && !this.#isInEvent && isLineBreak(this.#previous);
  }

  /** Returns the part of the chunk that precedes the stream's end. */
  scan(chunk: Buffer): Buffer {
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at] as number;
      const completesCrLf = this.#previous === CR && byte === LF;
      const beginsLine = isLineBreak(this.#previous) && !completesCrLf;

      if (beginsLine && this.isAtEnd) return chunk.subarray(0, at);
      if (beginsLine && byte !== COLON) this.#isInEvent = !isLineBreak(byte);
      this.#previous = byte;
    }
    return chunk;
  }
}

const isLineBreak = (byte: number) => byte === LF || byte === CR;
