/** Ends a TCP connection at a quiet moment when its instance drains. The longer the drain has lasted, the less quiet a moment will do. */
import type { Socket } from 'node:net';
import { STREAMS_MS } from '@muster/calls';

/** The stages of a drain, from its beginning. A supervisor signals a program after 7.5 s at the latest. */
const STAGE_MS = {
  /** A busy connection ends after its next answer. */
  busy: STREAMS_MS,
  /** Until then, a busy connection whose protocol marks the end of an answer waits for a pause, in which it loses no request. */
  restless: STREAMS_MS + 1_000,
  /** A request without an answer is taken for a blocking read, and a transaction has had its time. */
  unanswered: 5_000,
  /** The connection ends whatever it carries. */
  last: 7_000,
} as const;
/** A connection is idle if it has been silent for this long after an answer. */
const IDLE_MS = 1_000;
/** A silence of this length separates two messages. A draining connection is also examined this often. */
const PAUSE_MS = 100;
/** A peer has this long to close its side. Closing a socket under arriving bytes would reset the connection. */
const LINGER_MS = 1_000;

/** PostgreSQL ends each answer with these bytes and a status, which is `I` outside a transaction ("ReadyForQuery" in its protocol). */
const READY_FOR_QUERY = Buffer.from('Z\0\0\0\x05');
const OUTSIDE_TRANSACTION = 0x49;

/** A connection passes these states in this order. */
type TcpState =
  /** Bytes pass both ways. */
  | 'open'
  /** The client's bytes are dropped, so that the instance executes nothing whose answer would be lost. */
  | 'finishing'
  /** The instance has been told that the client has ended. All that it sends until it closes still reaches the client. */
  | 'halfClosed'
  /** Both sides have been told. */
  | 'closed';

/** What the bytes tell about a connection. */
type Activity = {
  /** How long the drain has lasted. */
  readonly drainMs: number;
  /** How long the instance has sent nothing although the client was ready to read. */
  readonly silentMs: number;
  /** Whether the instance has spoken last, and is not known to be in the middle of an answer or a transaction. */
  readonly isAnswered: boolean;
  /** Whether the protocol shows where an answer ends, so that no silence has to prove that. */
  readonly marksEnds?: boolean;
};

/** Returns the state that follows, or the same state if the moment has not come. */
export function findNextState(
  state: TcpState,
  { drainMs, silentMs, isAnswered, marksEnds }: Activity,
): TcpState {
  const isIdle = isAnswered && silentMs >= IDLE_MS;
  const isLate = drainMs >= STAGE_MS.unanswered;
  if (drainMs >= STAGE_MS.last) return state === 'open' ? 'finishing' : 'closed';

  if (state === 'open') {
    const awaitsPause = marksEnds && silentMs < PAUSE_MS && drainMs < STAGE_MS.restless;
    const hasHadLastAnswer = isAnswered && drainMs >= STAGE_MS.busy && !awaitsPause;
    if (isIdle || hasHadLastAnswer || isLate) return 'finishing';
  }

  if (state === 'finishing') {
    // The sooner a pool sees the end, the less likely it is to send a request that would be dropped.
    if (isAnswered && marksEnds) return 'halfClosed';

    // A client that asks again has got its whole answer.
    const isPauseEnough = !isAnswered || isLate;
    if (silentMs >= (isPauseEnough ? PAUSE_MS : IDLE_MS)) return 'halfClosed';
  }
  return state;
}

/** Watches two sockets that have just been joined, to part them when `begin` asks for that. */
export class TcpDrain {
  readonly #client: Socket;
  readonly #instance: Socket;
  #state: TcpState = 'open';
  /** A client that has not spoken yet awaits no answer. */
  #isAnswered = true;
  #isPostgres = false;
  #heardAtMs = performance.now();
  /** When the drain began, while there is one. */
  #sinceMs: number | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(client: Socket, instance: Socket) {
    this.#client = client;
    this.#instance = instance;

    client.on('data', () => (this.#isAnswered = false));
    client.on('drain', () => (this.#heardAtMs = performance.now()));
    instance.on('data', (chunk: Buffer) => this.#hear(chunk));
    instance.once('close', () => this.#stop());
  }

  /** Begins the drain. The result calls it off, unless bytes of the client may have been dropped already. */
  begin(): () => void {
    this.#sinceMs ??= performance.now();
    // After a stall of this process, the bytes that have arrived meanwhile must be read before a silence is measured.
    this.#timer ??= setInterval(() => setImmediate(() => this.#advance()), PAUSE_MS).unref();

    return () => {
      if (this.#state === 'open') this.#stop();
    };
  }

  #stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#sinceMs = undefined;
  }

  #hear(chunk: Buffer): void {
    const status = readPostgresStatus(chunk);
    this.#isPostgres ||= status === OUTSIDE_TRANSACTION;
    this.#isAnswered = !this.#isPostgres || status === OUTSIDE_TRANSACTION;
    this.#heardAtMs = performance.now();
    this.#advance();
  }

  #advance(): void {
    if (this.#sinceMs === undefined) return;

    const nowMs = performance.now();
    const next = findNextState(this.#state, {
      drainMs: nowMs - this.#sinceMs,
      silentMs: this.#client.writableNeedDrain ? 0 : nowMs - this.#heardAtMs,
      isAnswered: this.#isAnswered,
      marksEnds: this.#isPostgres,
    });
    if (next === this.#state) return;

    this.#state = next;
    if (next === 'finishing') this.#dropRequests();
    else if (next === 'halfClosed') this.#instance.end();
    else this.#closeBoth();
    this.#advance();
  }

  #dropRequests(): void {
    const client = this.#client;
    client.unpipe(this.#instance);
    client.resume();

    // `join` calls this method when the instance has closed, but the client may still be sending.
    client.destroySoon = () => client.end(() => destroyAfterLinger(client));
  }

  #closeBoth(): void {
    this.#instance.unpipe(this.#client);
    this.#instance.resume();
    this.#instance.end();
    this.#client.end();
    destroyAfterLinger(this.#instance);
  }
}

function destroyAfterLinger(socket: Socket): void {
  setTimeout(() => socket.destroy(), LINGER_MS).unref();
}

function readPostgresStatus(chunk: Buffer): number | undefined {
  const start = chunk.length - READY_FOR_QUERY.length - 1;
  const isReady = start >= 0 && READY_FOR_QUERY.every((byte, i) => chunk[start + i] === byte);
  return isReady ? chunk.at(-1) : undefined;
}
