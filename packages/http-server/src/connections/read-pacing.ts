import type { Socket } from 'node:net';
import {
  type BudgetShare,
  type ClientId,
  getScheduler,
  identifyClient,
  inClass,
  type MemoryBudget,
  type RunQueue,
  type SchedulingPriority,
} from '@muster/admission';
import type { Clock } from '@muster/base';
import { fitHeap, nodeClock } from '@muster/process';
import { chargeUnread, chargeUnsent } from './buffer-accounting.ts';
import { isDrainingResponses } from './private-names.ts';

/** The size of the first piece that a reader gets. Most requests fit in it. */
const FIRST_BYTES = 4096;
/** One waiting piece of this size is not charged: any open connection costs more. */
const FREE_BYTES = 1024;
/** If a piece was parsed this quickly, the next one follows at once. */
const CHEAP_MS = 0.2;
/** Reading pauses while a connection has this many unanswered HTTP/1.1 requests. */
const OPEN_MAX = 32;
/** The estimated memory of one waiting request. */
const REQUEST_BYTES = 8192;
/** The events that make the reader clean up after a connection. */
const ENDINGS: ReadonlySet<string | symbol> = new Set(['end', 'error', 'close']);
/** Beyond this many waiting connections, the next is cleaned up at once, because a closed one counts against no limit. */
const GONE_MAX = fitHeap(20_000);

/**
 * The queue that a connection's input joins. Handshakes have their own, so that they do not delay the requests of their
 * address. Input that is `unpaced` is delivered as it arrives.
 */
type Pacing = 'usual' | 'handshake' | 'unpaced';

/**
 * Shares parsing time fairly among clients. One packet can hold thousands of requests or frames, and Node delivers up
 * to two megabytes in one iteration of the event loop. This class delivers input in pieces over several iterations, alternating
 * between client addresses. Thousands of connections can also begin or end at one moment, so that is spread out too.
 */
export class ReadPacer {
  readonly clock: Clock;
  readonly #queue: RunQueue;
  /** The number of ended connections that wait to be cleaned up. */
  #gone = 0;
  readonly #budget: MemoryBudget | undefined;
  readonly #known = new WeakMap<Socket, PacedInput>();
  /** Sockets that their clients have reset. They are not `destroyed` until the scheduler gets to them. */
  readonly #reset = new WeakSet<Socket>();

  constructor(priority: SchedulingPriority, budget?: MemoryBudget, clock: Clock = nodeClock) {
    this.clock = clock;
    this.#budget = budget;
    this.#queue = getScheduler(clock).queues[priority];
  }

  /** Whether a connection that has ended should wait to be cleaned up. */
  get isBusy(): boolean {
    return this.#gone < GONE_MAX && !this.#queue.hasTime();
  }

  /**
   * Clean-ups have their own classes, so that requests from the same address do not wait for them. Each of their two steps
   * has one, because a common one would finish only one connection while the address begins two.
   */
  cleanUpLater(workClass: 'reset' | 'close', client: ClientId, work: () => void): void {
    this.#gone++;
    this.#queue.enqueue(inClass(client, workClass), () => {
      this.#gone--;
      work();
    });
  }

  /** Runs `begin` when the scheduler gets to this new connection, unless the connection has been reset or destroyed by then. */
  open(socket: Socket, begin: () => void): void {
    this.#queue.submit(inClass(identifyClient(socket), 'accept'), () => {
      if (!socket.destroyed && !this.#reset.has(socket)) begin();
    });
  }

  /** Queues work on input that has been read already. It shares the class of long input. Returns what withdraws it. */
  later(socket: Socket, work: () => void): () => void {
    return this.#queue.enqueue(inClass(identifyClient(socket), 'bulk'), work);
  }

  /** Makes a socket that its client has reset wait for the scheduler before it is closed. Node has stopped reading it by then. */
  paceResets(socket: Socket): void {
    const { destroy } = socket;
    const client = identifyClient(socket);
    socket.destroy = (...args) => {
      const [error] = args as [NodeJS.ErrnoException?];
      if (error?.syscall !== 'read' || !this.isBusy) return destroy.apply(socket, args);
      this.#reset.add(socket);
      this.#known.get(socket)?.dropInput();
      this.cleanUpLater('reset', client, () => destroy.apply(socket, args));
      return socket;
    };
  }

  /** Paces the socket's events and passes the socket to `reader`. */
  serve(socket: Socket, reader: (socket: Socket) => void): void {
    const clientId = identifyClient(socket);
    const cut = (): void => void socket.destroy();
    const [paced, unread, unsent] = [0, 1, 2].map(() => this.#budget?.share(clientId, cut));
    this.#known.set(socket, new PacedInput(socket, this, this.#queue, paced));
    if (unread !== undefined && unsent !== undefined) {
      chargeUnread(socket, (bytes) => unread.hold(bytes));
      chargeUnsent(socket, (bytes) => unsent.hold(bytes));
      socket.on('close', () => {
        unread.hold(0);
        unsent.hold(0);
      });
    }
    reader(socket);
  }

  /** Moves a socket that `serve` has taken to another queue, from its next input on. */
  setPacing(socket: Socket, pacing: Pacing): void {
    const input = this.#known.get(socket);
    if (input !== undefined) input.pacing = pacing;
  }

  /** Counts a request as unanswered until `end` is called. */
  begin(socket: Socket): void {
    this.#known.get(socket)?.begin();
  }

  end(socket: Socket): void {
    this.#known.get(socket)?.end();
  }

  hasUnanswered(socket: Socket): boolean {
    return this.#known.get(socket)?.hasUnanswered ?? false;
  }

  /** Returns an upgrade's `head` together with any input that is buffered behind it. */
  behind(socket: Socket, head: Buffer): Buffer {
    const rest = this.#known.get(socket)?.takeRest() ?? [];
    return rest.length === 0 ? head : Buffer.concat([head, ...rest]);
  }
}

/** Paces one socket by patching its methods. A separate stream would cost more per request than parsing does. */
class PacedInput {
  pacing: Pacing = 'usual';
  readonly #pacer: ReadPacer;
  readonly #queue: RunQueue;
  readonly #client: ClientId;
  readonly #share: BudgetShare | undefined;
  readonly #give: (piece: Buffer) => void;
  readonly #pause: () => void;
  readonly #resume: () => void;
  /** Input that the reader has not been given yet. */
  #rest: Buffer[] = [];
  #restBytes = 0;
  /** The reader has paused the socket. */
  #paused = false;
  #waiting = false;
  /** The reader has had no input yet. */
  #isNew = true;
  /** The `end` event is held back until the buffered input has been delivered. */
  #ended = false;
  #open = 0;
  #closed = false;
  readonly #emit: (event: string | symbol, args: readonly unknown[]) => boolean;
  /** The endings that wait for the scheduler. Those that come after it has served them do not wait again. */
  #endings: (() => void)[] | 'none' | 'served' = 'none';

  constructor(socket: Socket, pacer: ReadPacer, queue: RunQueue, share: BudgetShare | undefined) {
    this.#pacer = pacer;
    this.#queue = queue;
    this.#share = share;
    this.#client = identifyClient(socket);
    const emit = socket.emit as (event: string | symbol, ...args: unknown[]) => boolean;
    const { pause, resume } = socket;
    this.#give = (piece) => {
      this.#isNew = false;
      emit.call(socket, 'data', piece);
    };
    // As in Node, an `end` that has waited is dropped if the socket was destroyed meanwhile.
    this.#emit = (event, args) =>
      (event === 'end' && socket.destroyed) || Reflect.apply(emit, socket, [event, ...args]);
    this.#pause = () => void pause.call(socket);
    this.#resume = () => void resume.call(socket);
    socket.emit = (event: string | symbol, ...args: unknown[]) => {
      if (event === 'data') this.#take(args[0] as Buffer);
      else if (event === 'end' && this.#rest.length > 0) this.#holdEnd(socket);
      else if (ENDINGS.has(event)) this.#finish(event, args);
      else return this.#emit(event, args);
      return true;
    };
    socket.pause = () => {
      this.#paused = true;
      this.#pause();
      return socket;
    };
    socket.resume = () => {
      // Node's parser must get no input while it waits for responses to drain. It resumes the socket itself.
      if (isDrainingResponses(socket)) return socket;
      this.#paused = false;
      this.#goOn();
      return socket;
    };
  }

  begin(): void {
    this.#open++;
  }

  end(): void {
    if (this.#open-- === OPEN_MAX) this.#goOn();
  }

  get hasUnanswered(): boolean {
    return this.#open > 0;
  }

  takeRest(): readonly Buffer[] {
    const rest = this.#rest;
    this.#rest = [];
    this.#restBytes = 0;
    return rest;
  }

  /** Nobody is left to read a response, so what has not been parsed yet never will be. */
  dropInput(): void {
    this.#closed = true;
    this.takeRest();
    this.#share?.hold(0);
  }

  get #isWanted(): boolean {
    return !this.#paused && this.#open < OPEN_MAX;
  }

  get #holdsLittle(): boolean {
    return this.#rest.length <= 1 && this.#restBytes <= FREE_BYTES;
  }

  #take(chunk: Buffer): void {
    if (
      this.#rest.length === 0 &&
      this.#isWanted &&
      (this.pacing === 'unpaced' || (chunk.length <= FIRST_BYTES && this.#queue.hasTime()))
    ) {
      this.#give(chunk);
      if (!this.#isWanted) this.#pause();
      return;
    }
    this.#rest.push(chunk);
    this.#restBytes += chunk.length;
    // Most clients now wait for a response, and pausing their sockets would only cost time.
    if (!this.#holdsLittle || !this.#isWanted) this.#pause();
    if (this.#isWanted && !this.#waiting && this.#queue.hasTime()) this.#read();
    else this.#goOn();
  }

  /** Node's HTTP server resumes only a socket that is `readable`, so this one must stay so until its end is delivered. */
  #holdEnd(socket: Socket): void {
    this.#ended = true;
    Object.defineProperty(socket, 'readable', {
      configurable: true,
      get: () => this.#ended && !socket.destroyed,
    });
  }

  /** Emits an ending when the scheduler gets to this connection. */
  #finish(event: string | symbol, args: readonly unknown[]): void {
    if (event === 'close') this.dropInput();
    const emit = (): void => void this.#emit(event, args);
    if (Array.isArray(this.#endings)) return void this.#endings.push(emit);
    if (this.#endings === 'served' || !this.#pacer.isBusy) return emit();
    const endings = [emit];
    this.#endings = endings;
    this.#pacer.cleanUpLater('close', this.#client, () => {
      for (const each of endings) each();
      this.#endings = 'served';
    });
  }

  /** Schedules the next piece, or resumes the socket if nothing is buffered. */
  #goOn(): void {
    if (this.#closed) return;
    const open = this.#open < OPEN_MAX ? 0 : this.#open;
    this.#share?.hold((this.#holdsLittle ? 0 : this.#restBytes) + open * REQUEST_BYTES);
    if (!this.#isWanted || this.#waiting) return;
    if (this.#rest.length === 0) {
      if (!this.#ended) return this.#resume();
      this.#ended = false;
      return this.#finish('end', []);
    }
    this.#waiting = true;
    this.#queue.enqueue(this.#queuedAs, () => {
      this.#waiting = false;
      if (this.#isWanted) this.#read();
    });
  }

  get #queuedAs(): ClientId {
    if (this.pacing === 'handshake') return inClass(this.#client, 'handshake');
    // Long input queues separately, so that it does not delay health checks and heartbeats.
    if (this.#restBytes > FIRST_BYTES) return inClass(this.#client, 'bulk');
    // The renewals of a fleet's connected clients must not wait for the first requests of all the others.
    return this.#isNew ? inClass(this.#client, 'handshake') : this.#client;
  }

  #read(): void {
    // A reader that resumes the socket meanwhile, as a new listener for `data` does, must not get the end before its piece.
    this.#waiting = true;
    for (let bytes = FIRST_BYTES; this.#rest.length > 0 && this.#isWanted; bytes *= 2) {
      const beganMs = this.#pacer.clock.nowMs();
      this.#give(this.#next(bytes));
      // Let the work that this piece started run first.
      if (this.#pacer.clock.nowMs() - beganMs > CHEAP_MS) break;
    }
    this.#waiting = false;
    this.#goOn();
  }

  #next(bytes: number): Buffer {
    const [first] = this.#rest as [Buffer];
    if (first.length <= bytes) this.#rest.shift();
    else this.#rest[0] = first.subarray(bytes);
    const piece = first.length <= bytes ? first : first.subarray(0, bytes);
    this.#restBytes -= piece.length;
    return piece;
  }
}
