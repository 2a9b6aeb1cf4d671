import type { Clock, Timer } from '@muster/base';
import {
  CLOSE_BAD_FRAME,
  CLOSE_SILENT,
  type ClientFrame,
  parseServerFrame,
  type ServerFrame,
  type TrialFrame,
  WATCH_VERSION,
} from '@muster/contract';
import { MusterError, type ProblemLike } from '../core/errors.ts';
import { HEARTBEAT_GRACE_MS, PING_TIMEOUT_MS } from '../core/limits.ts';
import type { Tokens } from './tokens.ts';
import type { RequestHeaders, Socket, Transport, TransportError } from './transport.ts';

type WelcomeFrame = Extract<ServerFrame, { readonly t: 'welcome' }>;
type Renewed = Extract<ServerFrame, { readonly t: 'renewed' }>;

export type SessionHandlers = {
  onWelcome(): void;
  /** Receives every frame except `welcome`, `limits`, `renewed` and `pong`. `source` is its text. */
  onFrame(frame: ServerFrame, source: string): void;
  /** The socket has failed. This is the last call, and it does not happen after `close`. */
  onGone(cause: string): void;
  /** The credentials were rejected, and a retry will not help. `onGone` may follow. */
  onRefused(error: MusterError): void;
};

export type SessionOptions = {
  readonly endpoint: string;
  /** The time allowed for opening the socket, and again for `welcome`. */
  readonly timeoutMs: number;
  readonly transport: Pick<Transport, 'openSocket'>;
  readonly admit?: Transport['admit'];
  readonly clock: Clock;
  readonly headers: RequestHeaders;
  readonly clientName: string;
  readonly login?: Tokens | undefined;
};

/** Manages one socket: the deadline for opening it, the handshake, pings, and the detection of silence. */
export class SocketSession {
  declare readonly endpoint: string;
  readonly #clock: Clock;
  readonly #handlers: SessionHandlers;
  /** It is `undefined` until the attempt has been admitted. */
  #socket: Socket | undefined;
  /** Ends the attempt, so that the next one can be admitted. */
  #release: (() => void) | undefined;
  declare welcome: WelcomeFrame | undefined;
  #gone = false;
  /** Whether the socket ever opened. */
  opened = false;
  /** Whether it was given up because opening it took too long. */
  declare isLate: boolean | undefined;
  /** Why no connection could be made, if the platform tells that. */
  declare unreachable: TransportError | undefined;
  /** The last problem that the server reported for this socket. */
  declare problem: ProblemLike | undefined;
  /** It is set while a renewal awaits its answer. */
  declare onRenewed: ((frame: Renewed) => void) | undefined;
  /** The reporter of traffic sets this. */
  declare onTrial: ((frame: TrialFrame) => void) | undefined;
  readonly #timeoutMs: number;
  #timer: Timer | undefined;
  #lastHeardMs = 0;
  #lastSentMs = 0;
  /** Whether the member has been silent since the watchdog's ping. */
  #isPingPending = false;
  readonly #login: Tokens | undefined;
  /** The token that was sent last. */
  declare token: string | undefined;

  constructor(options: SessionOptions, handlers: SessionHandlers) {
    this.endpoint = options.endpoint;
    this.#clock = options.clock;
    this.#handlers = handlers;
    this.#login = options.login;
    this.#timeoutMs = options.timeoutMs;
    if (!options.admit) this.#open(options);
    else
      options.admit((release) => {
        this.#release = release;
        if (this.#gone) release();
        else this.#open(options);
      });
  }

  get isQueued(): boolean {
    return !this.#socket;
  }

  #open(options: SessionOptions): void {
    const url = `${options.endpoint.replace(/^http/, 'ws')}/v1/watch`;
    this.#socket = options.transport.openSocket(url, options.headers, {
      timeoutMs: options.timeoutMs,
      onOpen: () => {
        this.opened = true;
        // A login has its own deadline.
        this.#cancelTimer();
        this.#hello(options.clientName);
      },
      onMessage: (text) => this.#onMessage(text),
      onClose: (code, reason, unreachable) => {
        this.unreachable = unreachable;
        this.#end(`closed with ${code}${reason ? ` (${reason})` : ''}`);
      },
    });
    this.#timer = this.#startTimeout();
  }

  /** The verdict is deferred so that an answer which arrived during an event loop stall is read first. */
  #startTimeout(): Timer {
    const { opened } = this;
    return this.#clock.schedule(this.#timeoutMs, () =>
      this.#clock.defer(() => {
        this.isLate = opened === this.opened && !this.welcome;
        if (this.isLate) this.fail('no welcome in time');
      }),
    );
  }

  /** Every outcome of an attempt cancels its timer: the socket has opened, has failed or was closed. */
  #cancelTimer(): void {
    if (this.#timer) this.#clock.cancel(this.#timer);
    this.#release = void this.#release?.();
  }

  send(frame: ClientFrame): void {
    if (this.#gone) return;
    this.#lastSentMs = this.#clock.nowMs();
    this.#socket?.send(JSON.stringify(frame));
  }

  /** Sends the client's token, unless the server has it. Rejects if the login fails. */
  async authorize(): Promise<undefined> {
    this.present(await this.#login?.token(!this.welcome));
  }

  /** Sends a token for the subscriptions that follow. Returns false if the server has it already. */
  present(token: string | undefined): boolean {
    if (token === undefined || token === this.token) return false;
    this.token = token;
    this.send({ t: 'auth', token });
    return true;
  }

  #hello(client: string): void {
    const hello = (): void => {
      if (!this.#gone) this.#timer = this.#startTimeout();
      this.send({ t: 'hello', v: WATCH_VERSION, client });
    };
    // Without a login there is nothing to wait for.
    if (!this.#login) hello();
    else
      this.authorize().then(hello, (error: MusterError) => {
        this.problem = error.problem;
        if (error.status === 401) this.#handlers.onRefused(error);
        this.fail(`login failed: ${error.message}`);
      });
  }

  /** Closes the socket without calling `onGone`. It is idempotent. */
  close(reason?: string): void {
    if (this.#gone) return;
    this.#gone = true;
    this.#cancelTimer();
    this.#socket?.close(1000, reason);
  }

  /** Checks now whether the member has been silent for too long. Call it when a tab or a laptop wakes up. */
  check(): void {
    if (this.welcome && this.#silentFor() >= this.#quietMs() + PING_TIMEOUT_MS) this.#failSilent();
  }

  #onMessage(text: string): void {
    if (this.#gone) return;
    this.#lastHeardMs = this.#clock.nowMs();
    this.#isPingPending = false;
    const parsed = parseServerFrame(text);
    if (!parsed.ok) return this.fail(`sent an invalid frame: ${parsed.pointer} ${parsed.expected} expected`);
    const { frame } = parsed;
    if (!frame || frame.t === 'pong') return;
    if (frame.t === 'err') {
      this.problem = frame.problem;
      if (frame.problem.status === 401 && !this.#login?.refused(this.token, 401))
        this.#handlers.onRefused(MusterError.fromProblem(frame.problem));
    } else if ((frame.t === 'welcome') === (this.welcome !== undefined)) {
      this.fail(`sent ${frame.t} out of order`);
      return;
    }
    if (frame.t === 'welcome') {
      this.welcome = frame;
      this.#cancelTimer();
      this.#startWatchdog(this.#quietMs());
      this.#handlers.onWelcome();
    } else if (frame.t === 'renewed') this.onRenewed?.(frame);
    else if (frame.t === 'trial') this.onTrial?.(frame);
    else if (frame.t === 'limits') Object.assign((this.welcome as WelcomeFrame).limits, frame);
    else this.#handlers.onFrame(frame, text);
    // Bookmarks trigger the pings, because browsers throttle the timers of a hidden tab.
    if (frame.t === 'bm' && this.#clock.nowMs() - this.#lastSentMs >= (this.welcome?.heartbeatMs ?? 0) / 2)
      this.#ping();
  }

  #ping(): void {
    this.send({ t: 'ping', n: 0 });
  }

  /** Returns how long a healthy member may be silent. */
  #quietMs(): number {
    return (this.welcome?.heartbeatMs ?? 0) + HEARTBEAT_GRACE_MS;
  }

  #silentFor(): number {
    return this.#clock.nowMs() - this.#lastHeardMs;
  }

  /** The check is deferred so that frames which arrived during an event loop stall are read first. */
  #startWatchdog(delayMs: number): void {
    this.#timer = this.#clock.schedule(delayMs, () => this.#clock.defer(() => this.#checkSilence()));
  }

  #checkSilence(): void {
    if (this.#gone) return;
    const leftMs = this.#quietMs() - this.#silentFor();
    if (leftMs > 0) {
      this.#startWatchdog(leftMs);
    } else if (this.#isPingPending) {
      this.#failSilent();
    } else {
      this.#isPingPending = true;
      this.#ping();
      this.#startWatchdog(PING_TIMEOUT_MS);
    }
  }

  #failSilent(): void {
    this.fail(`nothing heard for ${Math.round(this.#silentFor() / 1000)} s`, CLOSE_SILENT);
  }

  /** Closes the socket and calls `onGone`. */
  fail(cause: string, code: number = CLOSE_BAD_FRAME): void {
    if (this.#gone) return;
    // A reason of more than 123 bytes throws.
    this.#socket?.close(code, cause.slice(0, 100).replace(/[^ -~]/g, '?'));
    this.#end(cause);
  }

  #end(cause: string): void {
    if (this.#gone) return;
    this.#gone = true;
    this.#cancelTimer();
    this.#handlers.onGone(cause);
  }
}
