/** DNS over TCP: each message follows its length, and responses may overtake each other (RFC 7766). */
import type { Socket } from 'node:net';
import { type BudgetShare, type ClientId, getScheduler, identifyClient } from '@muster/admission';
import type { Timer } from '@muster/base';
import type { AdapterContext } from '../shared/context.ts';
import type { Asker, Zone } from './zone.ts';

export type TcpContext = Pick<AdapterContext, 'clock' | 'budget' | 'connectionLimiter'>;

const LENGTH_BYTES = 2;
/** No query is longer. The first bytes of HTTP and TLS, read as a length, are. */
const QUERY_BYTES_MAX = 4096;
/** With this many queries waiting for the registry, the connection is not read any further. */
const WAITING_MAX = 64;
/** A connection is closed after this long without a response. A part of a query does not prolong that. */
const IDLE_MS = 30_000;
/** A connection whose turn has come may start this many queries, although others wait. */
const BATCH = 8;
const EMPTY = Buffer.alloc(0);

export class TcpConnection implements Asker {
  readonly transport = 'tcp';
  readonly address: string;
  readonly port: number;
  readonly #socket: Socket;
  readonly #zone: Zone;
  readonly #context: TcpContext;
  readonly #client: ClientId;
  readonly #share: BudgetShare;
  #input: Buffer = EMPTY;
  #waiting = 0;
  #isQueued = false;
  #isEnding = false;
  #answeredAtMs: number;
  #timer: Timer;

  /** The socket must allow half-open connections, because a client may close its side after its last query. */
  constructor(socket: Socket, zone: Zone, context: TcpContext) {
    this.address = socket.remoteAddress ?? '';
    this.port = socket.remotePort ?? 0;
    this.#socket = socket;
    this.#zone = zone;
    this.#context = context;
    this.#client = identifyClient(socket);
    this.#share = context.budget.share(this.#client, () => socket.destroy());
    this.#answeredAtMs = context.clock.nowMs();
    this.#timer = this.#closeWhenIdle(IDLE_MS);
    socket.on('data', (chunk: Buffer) => {
      this.#input = this.#input.length === 0 ? chunk : Buffer.concat([this.#input, chunk]);
      socket.pause();
      this.#advance();
    });
    socket.on('drain', () => this.#advance());
    socket.on('end', () => this.end());
    socket.on('close', () => {
      this.#share.close();
      context.clock.cancel(this.#timer);
    });
  }

  send(response: Buffer): void {
    if (!this.#socket.writable) return;
    const framed = Buffer.allocUnsafe(LENGTH_BYTES + response.length);
    framed.writeUInt16BE(response.length);
    framed.set(response, LENGTH_BYTES);
    this.#answeredAtMs = this.#context.clock.nowMs();
    this.#socket.write(framed, () => this.#charge());
  }

  /** Closes the connection once the queries that have been read are answered. */
  end(): void {
    this.#isEnding = true;
    this.#advance();
  }

  #advance(): void {
    this.#charge();
    if (this.#isQueued) return;
    this.#isQueued = true;
    getScheduler(this.#context.clock).queues.input.submit(this.#client, () => {
      this.#isQueued = false;
      this.#answerSome();
    });
  }

  #answerSome(): void {
    const socket = this.#socket;
    const { input } = getScheduler(this.#context.clock).queues;
    for (let i = 0; this.#input.length >= LENGTH_BYTES; i++) {
      if (!socket.writable || socket.writableNeedDrain || this.#waiting >= WAITING_MAX) return;
      const end = LENGTH_BYTES + this.#input.readUInt16BE();
      if (end > QUERY_BYTES_MAX) return void socket.destroy();
      if (end > this.#input.length) break;
      if (i >= BATCH && !input.hasTime()) return this.#advance();
      this.#answer(this.#input.subarray(LENGTH_BYTES, end));
      this.#input = this.#input.subarray(end);
    }
    // A slice would keep its whole chunk alive.
    this.#input = this.#input.length === 0 ? EMPTY : Buffer.from(new Uint8Array(this.#input).buffer);
    this.#charge();
    if (!this.#isEnding) socket.resume();
    else if (this.#waiting === 0) socket.destroySoon();
  }

  #answer(packet: Buffer): void {
    const answered = this.#zone.answer(packet, this);
    if (answered === undefined) return;
    const slot = this.#context.connectionLimiter.of(this.#socket);
    slot?.begin();
    this.#waiting++;
    void answered.then(() => {
      slot?.end();
      this.#waiting--;
      this.#advance();
    });
  }

  #charge(): void {
    this.#share.hold(this.#input.length + this.#socket.readableLength + this.#socket.writableLength);
  }

  #closeWhenIdle(afterMs: number): Timer {
    const { clock } = this.#context;
    return clock.schedule(afterMs, () => {
      const leftMs = this.#answeredAtMs + IDLE_MS - clock.nowMs();
      if (leftMs > 0) this.#timer = this.#closeWhenIdle(leftMs);
      else this.#socket.destroy();
    });
  }
}
