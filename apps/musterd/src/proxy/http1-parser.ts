/**
 * Reads requests of HTTP/1.1. `node:http` alone would take half of the proxy's time. Whatever is ambiguous is refused, and
 * undici frames each request anew, so an instance cannot see other requests than the proxy did.
 */
import { type Head, Refusal, splitHeaders } from './exchange.ts';

export const HEAD_BYTES_MAX = 65_536;
const TOKEN = /^[!#$%&'*+.^`|~\w-]+$/;
const REQUEST_LINE = /^([!#$%&'*+.^`|~\w-]+) ([^ \t]+) HTTP\/1\.([01])$/;
const ILLEGAL = /[^\t\r\n -~\x80-\xff]|\r(?!\n)|(?<!\r)\n/;
const CHUNK_LINE = /^([\da-f]{1,13})[ \t]*(?:;[\t -~]*)?$/i;

export type RequestHead = Head & {
  readonly method: string;
  readonly target: string;
  readonly isOld: boolean;
  /** The length of the head itself. */
  readonly bytes: number;
  readonly bodyBytes: number | 'chunked';
};

const refuse = (expected: string) => new Refusal(400, 'BAD_REQUEST', `expected ${expected}`);
const isBlank = (text: string, at: number) => text[at] === ' ' || text[at] === '\t';

/** Returns `undefined` until the head is whole. Throws a `Refusal`. */
export function parseHead(buffer: Buffer): RequestHead | undefined {
  const end = buffer.indexOf('\r\n\r\n', 0, 'latin1');
  if (end > HEAD_BYTES_MAX || (end < 0 && buffer.length > HEAD_BYTES_MAX))
    throw new Refusal(431, 'BAD_REQUEST', `expected headers of at most ${HEAD_BYTES_MAX} bytes`);
  if (end < 0 && !buffer.includes('\n\n')) return undefined;
  const text = buffer.toString('latin1', 0, end);
  if (end < 0 || ILLEGAL.test(text))
    throw refuse('lines that end with CR and LF, and have no control characters');
  const lines = text.split('\r\n');
  const [, method, target, minor] = REQUEST_LINE.exec(lines[0] as string) ?? [];
  if (!method || !target) throw refuse('a request line such as GET /path HTTP/1.1');
  const fields: string[] = [];
  for (let i = 1; i < lines.length; i++) {
    const line = lines[i] as string;
    const colon = line.indexOf(':');
    const name = line.slice(0, colon);
    if (colon < 0 || !TOKEN.test(name)) throw refuse('a name and a colon at the start of each header');
    let [from, to] = [colon + 1, line.length];
    while (isBlank(line, from)) from++;
    while (to > from && isBlank(line, to - 1)) to--;
    fields.push(name, line.slice(from, to));
  }
  const { headers, parsedHeaders } = splitHeaders(fields);
  const isOld = minor === '0';
  return {
    method,
    target,
    isOld,
    headers,
    parsedHeaders,
    bytes: end + 4,
    bodyBytes: findFraming(parsedHeaders, isOld),
  };
}

function findFraming(parsedHeaders: Head['parsedHeaders'], isOld: boolean): RequestHead['bodyBytes'] {
  const { 'content-length': length, 'transfer-encoding': coding } = parsedHeaders;
  if (coding === undefined && length === undefined) return 0;
  if (coding === undefined && /^\d{1,15}$/.test(length as string)) return Number(length);
  if (length === undefined && !isOld && coding?.toLowerCase() === 'chunked') return 'chunked';
  throw refuse('either one Content-Length or Transfer-Encoding: chunked');
}

/** Takes a body from the bytes of a connection. It drops trailers, which undici cannot send. */
export class BodyParser {
  #state: 'size' | 'data' | 'data end' | 'trailers' | 'done';
  readonly #isChunked: boolean;
  #left: number;

  constructor(framing: RequestHead['bodyBytes']) {
    this.#isChunked = framing === 'chunked';
    this.#state = this.#isChunked ? 'size' : 'data';
    this.#left = this.#isChunked ? 0 : (framing as number);
  }

  get isDone(): boolean {
    return this.#state === 'done';
  }

  /** Returns the number of bytes that it has used. Throws a `Refusal`. */
  take(buffer: Buffer, onData: (chunk: Buffer) => void): number {
    let at = 0;
    while (at < buffer.length && !this.isDone) {
      if (this.#state === 'data') {
        const chunk = buffer.subarray(at, at + this.#left);
        at += chunk.length;
        this.#left -= chunk.length;
        if (this.#left === 0) this.#state = this.#isChunked ? 'data end' : 'done';
        onData(chunk);
        continue;
      }
      const end = buffer.indexOf('\n', at);
      if (end < 0 && buffer.length - at <= HEAD_BYTES_MAX) break;
      if (end <= at || buffer[end - 1] !== 13)
        throw refuse('short lines that end with CR and LF in a chunked body');
      this.#takeLine(buffer.toString('latin1', at, end - 1));
      at = end + 1;
    }
    return at;
  }

  #takeLine(line: string): void {
    if (this.#state === 'size') {
      this.#left = Number.parseInt(CHUNK_LINE.exec(line)?.[1] ?? '', 16);
      if (Number.isNaN(this.#left)) throw refuse('the size of a chunk');
      this.#state = this.#left > 0 ? 'data' : 'trailers';
    } else if (line === '') this.#state = this.#state === 'trailers' ? 'done' : 'size';
    else if (this.#state === 'data end') throw refuse('a chunk of the size that was announced');
  }
}
