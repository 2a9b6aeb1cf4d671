import type { Socket } from 'node:net';
import { type BudgetShare, type ByteBudget, type Clock, LoopTurns } from '@muster/base';

/** So much of what has come is given to its reader at first. Most requests are shorter. */
const FIRST_BYTES = 4096;
/** A piece that took no longer was a part of something large, of which more can follow at once. */
const CHEAP_MS = 0.2;
/** Requests on one connection that are read before the first of them is answered. HTTP/1.1 alone counts them. */
const OPEN_MAX = 32;
/** What one of them takes while it waits, about. */
const REQUEST_BYTES = 8192;

/**
 * Shares the thread among connections by what they send. A client may put thousands of requests, chunks, frames or
 * messages into one packet, and Node hands out two megabytes of them in a single turn of the event loop. Here they are
 * read in pieces, over as many turns as they take time for, and every address has its turn.
 */
export class InputTurns {
  readonly #clock: Clock;
  readonly #turns: LoopTurns;
  readonly #budget: ByteBudget | undefined;
  readonly #known = new WeakMap<Socket, PacedInput>();

  constructor(clock: Clock, budget?: ByteBudget) {
    this.#clock = clock;
    this.#budget = budget;
    this.#turns = new LoopTurns(clock);
  }

  /** Hands the socket to who reads it by its event `data`. */
  serve(socket: Socket, reader: (socket: Socket) => void): void {
    const share = this.#budget?.share({ address: socket.remoteAddress ?? '', connection: socket }, () =>
      socket.destroy(),
    );
    this.#known.set(socket, new PacedInput(socket, this.#clock, this.#turns, share));
    reader(socket);
    // Unless somebody else listens, Node's HTTP/1.1 takes what comes from below the socket.
    socket.on('data', () => {});
  }

  /** A request has been read, and is answered when `end` is called. */
  begin(socket: Socket): void {
    this.#known.get(socket)?.begin();
  }

  end(socket: Socket): void {
    this.#known.get(socket)?.end();
  }

  /** What has come behind the `head` of an upgrade, for its new reader. */
  behind(socket: Socket, head: Buffer): Buffer {
    const rest = this.#known.get(socket)?.takeRest() ?? [];
    return rest.length === 0 ? head : Buffer.concat([head, ...rest]);
  }
}

/**
 * Stands between a socket and its reader: a stream of its own between the two would cost every request more than reading it
 * does.
 */
class PacedInput {
  readonly #clock: Clock;
  readonly #turns: LoopTurns;
  readonly #address: string;
  readonly #share: BudgetShare | undefined;
  readonly #give: (piece: Buffer) => void;
  readonly #pause: () => void;
  readonly #resume: () => void;
  /** What has come and is not read. */
  #rest: Buffer[] = [];
  #restBytes = 0;
  /** The reader wants nothing now. */
  #paused = false;
  #waiting = false;
  /** The client has said that nothing more comes, and the reader has not heard it. */
  #ended = false;
  #open = 0;
  #closed = false;
  readonly #end: () => void;

  constructor(socket: Socket, clock: Clock, turns: LoopTurns, share: BudgetShare | undefined) {
    this.#clock = clock;
    this.#share = share;
    this.#turns = turns;
    this.#address = socket.remoteAddress ?? '';
    const emit = socket.emit as (event: string | symbol, ...args: unknown[]) => boolean;
    const { pause, resume } = socket;
    this.#give = (piece) => void emit.call(socket, 'data', piece);
    this.#end = () => void emit.call(socket, 'end');
    this.#pause = () => void pause.call(socket);
    this.#resume = () => void resume.call(socket);
    socket.emit = (event: string | symbol, ...args: unknown[]) => {
      if (event === 'data') this.#take(args[0] as Buffer);
      else if (event === 'end' && this.#rest.length > 0) this.#ended = true;
      else return Reflect.apply(emit, socket, [event, ...args]);
      return true;
    };
    socket.pause = () => {
      this.#paused = true;
      this.#pause();
      return socket;
    };
    socket.resume = () => {
      this.#paused = false;
      this.#goOn();
      return socket;
    };
    socket.once('close', () => {
      this.#closed = true;
      this.takeRest();
      share?.hold(0);
    });
  }

  begin(): void {
    this.#open++;
  }

  end(): void {
    if (this.#open-- === OPEN_MAX) this.#goOn();
  }

  takeRest(): readonly Buffer[] {
    const rest = this.#rest;
    this.#rest = [];
    this.#restBytes = 0;
    return rest;
  }

  get #isWanted(): boolean {
    return !this.#paused && this.#open < OPEN_MAX;
  }

  #take(chunk: Buffer): void {
    if (this.#rest.length === 0 && chunk.length <= FIRST_BYTES && this.#isWanted && this.#turns.isFree()) {
      this.#give(chunk);
      if (!this.#isWanted) this.#pause();
      return;
    }
    this.#rest.push(chunk);
    this.#restBytes += chunk.length;
    this.#pause();
    if (this.#isWanted && !this.#waiting && this.#turns.isFree()) this.#read();
    else this.#goOn();
  }

  /** Reads on in a later turn, or has more come. */
  #goOn(): void {
    if (this.#closed) return;
    const open = this.#open < OPEN_MAX ? 0 : this.#open;
    this.#share?.hold(this.#restBytes + open * REQUEST_BYTES);
    if (!this.#isWanted || this.#waiting) return;
    if (this.#rest.length === 0) {
      if (!this.#ended) return this.#resume();
      this.#ended = false;
      return this.#end();
    }
    this.#waiting = true;
    // Short input does not wait for the long ones of its address: health checks and heartbeats are short.
    const address = this.#restBytes > FIRST_BYTES ? `${this.#address} long` : this.#address;
    this.#turns.later({ address, connection: this }, () => {
      this.#waiting = false;
      if (this.#isWanted) this.#read();
    });
  }

  #read(): void {
    for (let bytes = FIRST_BYTES; this.#rest.length > 0 && this.#isWanted; bytes *= 2) {
      const beganMs = this.#clock.nowMs();
      this.#give(this.#next(bytes));
      // What it has set off comes first.
      if (this.#clock.nowMs() - beganMs > CHEAP_MS) break;
    }
    this.#goOn();
  }

  #next(bytes: number): Buffer {
    const [first] = this.#rest as [Buffer];
    if (first.length <= bytes) this.#rest.shift();
    else this.#rest[0] = first.subarray(bytes);
    const piece = first.subarray(0, bytes);
    this.#restBytes -= piece.length;
    return piece;
  }
}
