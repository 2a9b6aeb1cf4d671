/** An HTTP/2 client of nothing but frames, on a socket in memory, so that a test decides how its bytes are split. */
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { MemoryBudget } from '@muster/admission';
import { HTTP2_PREFACE, http2Fields, http2Frame } from '../../../test/support/http2-frames.ts';
import { Flag, FrameType, type Http2Frame, uint32s } from '../src/protocol.ts';
import { type Http2ServerOptions, ServerConnection } from '../src/server-connection.ts';
import type { ServerStream } from '../src/server-stream.ts';

export const STREAM_WINDOW = 2.5 * 2 ** 20;

export const POST = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/'],
] as const;

export const headers = (id: number, flags = 0, fields: Buffer = http2Fields(POST)): Buffer =>
  http2Frame(FrameType.HEADERS, Flag.END_HEADERS | flags, id, fields);
export const data = (id: number, bytes: Uint8Array, flags = 0): Buffer =>
  http2Frame(FrameType.DATA, flags, id, bytes);
export const windowUpdate = (id: number, bytes: number): Buffer =>
  http2Frame(FrameType.WINDOW_UPDATE, 0, id, uint32s(bytes));
export const setting = (id: number, value: number): Buffer =>
  http2Frame(FrameType.SETTINGS, 0, 0, uint32s(id, value).subarray(2));

/** What a stream's handler has been told. */
export type Served = { readonly stream: ServerStream; body: Buffer; readonly events: string[] };

export class RawClient {
  /** Everything that the server has sent. */
  readonly frames: Http2Frame[] = [];
  readonly served: Served[] = [];
  readonly socket: Duplex;
  readonly connection: ServerConnection;
  readonly budget: MemoryBudget;
  /** The number of writes that the server has made. */
  writes = 0;
  #isReading = true;
  #unread: (() => void) | undefined;

  /** By default, streams are only recorded in `served`. */
  constructor(options: Partial<Http2ServerOptions> = {}) {
    this.budget = options.budget ?? new MemoryBudget();
    const write = (chunk: Buffer, _: string, done: () => void): void => {
      const take = (): void => {
        this.#record(Buffer.from(chunk));
        done();
      };
      if (this.#isReading) take();
      else this.#unread = take;
    };
    this.socket = Object.assign(new Duplex({ read() {}, write }), { setNoDelay() {} });
    this.connection = new ServerConnection(this.socket as Socket, {
      onStream: (stream) => this.#serve(stream),
      concurrentStreams: 100_000,
      streamWindow: { initial: STREAM_WINDOW, max: STREAM_WINDOW },
      dataBytesMin: 5,
      prefaceTimeoutMs: 60_000,
      later(work) {
        const immediate = setImmediate(work);
        return () => clearImmediate(immediate);
      },
      ...options,
      budget: this.budget,
    });
  }

  /** Resolves when the server has done all that it can with these frames. */
  async send(...frames: readonly Buffer[]): Promise<void> {
    if (frames.length > 0) this.socket.push(Buffer.concat(frames));
    for (let seen = -1; seen !== this.#progress;) {
      seen = this.#progress;
      for (let i = 0; i < 3; i++) await nextIteration();
    }
  }

  greet(...frames: readonly Buffer[]): Promise<void> {
    return this.send(HTTP2_PREFACE, http2Frame(FrameType.SETTINGS, 0), ...frames);
  }

  stopReading(): void {
    this.#isReading = false;
  }

  readAgain(): Promise<void> {
    this.#isReading = true;
    this.#unread?.();
    return this.send();
  }

  of(type: number, streamId?: number): Http2Frame[] {
    return this.frames.filter(
      (frame) => frame.type === type && frame.streamId === (streamId ?? frame.streamId),
    );
  }

  body(streamId: number): Buffer {
    return Buffer.concat(this.of(FrameType.DATA, streamId).map(({ payload }) => payload));
  }

  /** The error codes with which a stream was reset. */
  resets(streamId: number): number[] {
    return this.of(FrameType.RST_STREAM, streamId).map(({ payload }) => payload.readUInt32BE(0));
  }

  /** The error code of the last GOAWAY, if there was one. */
  get goAway(): number | undefined {
    return this.of(FrameType.GOAWAY).at(-1)?.payload.readUInt32BE(4);
  }

  get #progress(): number {
    return this.writes + this.served.reduce((sum, { body }) => sum + body.length, 0);
  }

  #serve(stream: ServerStream): void {
    const served: Served = { stream, body: Buffer.alloc(0), events: [] };
    this.served.push(served);
    const note = (event: string) => () => {
      assert.ok(!served.events.includes('close'), `${event} after close`);
      served.events.push(event);
    };
    stream.listener = {
      onData(chunk) {
        assert.ok(!served.events.includes('end') && !served.events.includes('close'), 'data after the end');
        served.body = Buffer.concat([served.body, chunk]);
      },
      onEnd: note('end'),
      onDrain: note('drain'),
      onEarlyResponse: note('early'),
      onClose: note('close'),
    };
  }

  #record(bytes: Buffer): void {
    this.writes++;
    for (let at = 0; at < bytes.length;) {
      const end = at + 9 + bytes.readUIntBE(at, 3);
      assert.ok(
        end <= bytes.length && end - at <= 9 + 16_384,
        'the server writes whole frames of a permitted size',
      );
      const [type, flags] = bytes.subarray(at + 3) as unknown as [number, number];
      this.frames.push({
        type,
        flags,
        streamId: bytes.readUInt32BE(at + 5),
        payload: bytes.subarray(at + 9, end),
      });
      at = end;
    }
  }
}
