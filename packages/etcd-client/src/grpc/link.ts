import type { ConnectionOptions } from 'node:tls';
import { backoffDelayMs, type Timer } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import type { ClientConnection } from '@muster/http2';
import type { GrpcCall } from './call.ts';
import { CallFailure } from './call-failure.ts';
import { dial, findAddresses } from './dial.ts';
import type { MemberEndpoint } from './endpoint.ts';
import { keepPinging } from './pings.ts';
import { backgroundTimers } from './timers.ts';

/** The delays between failed attempts to connect. */
const RECONNECT = { firstMs: 100, maxMs: 3_000 } as const;

/** A connection has `opened`, the open one is `lost` for new calls, or an attempt to connect has `failed`. */
export type LinkChange = 'opened' | 'lost' | 'failed';

type LinkOptions = {
  readonly endpoint: MemberEndpoint;
  /** Is asked before each attempt to connect. It returns `undefined` for an endpoint without TLS. */
  readonly getTls: () => ConnectionOptions | undefined;
  /** The interval of pings while calls are open; 0 turns them off. */
  readonly keepaliveTimeMs: number;
  /** The connection is closed if a ping is not answered within this time. */
  readonly keepaliveTimeoutMs: number;
  /** Is called neither from the constructor nor after `close`. */
  readonly onChange: (change: LinkChange) => void;
};

type StartedCall = Pick<GrpcCall<unknown, unknown>, 'open' | 'fail'> & {
  once(event: 'error', listener: () => void): unknown;
};

/** Keeps one connection to an endpoint open, and gives its streams to calls. Only open calls keep the process alive. */
export class GrpcLink {
  readonly #options: LinkOptions;
  readonly #closing = new AbortController();
  /** The calls that wait because the server limits the number of streams. */
  readonly #waiting = new Set<StartedCall>();
  /** The connection that takes new calls. Earlier ones may still be finishing theirs. */
  #connection: ClientConnection | undefined;
  /** The latest answer of the name server, which is also used while that fails. */
  #addresses: readonly string[] = [];
  /** The failed attempts since the last connection. */
  #failedAttempts = 0;
  #failure: string | undefined;
  #retry: Timer | undefined;
  #keepaliveTimeMs: number;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#keepaliveTimeMs = options.keepaliveTimeMs;
    this.#connect();
  }

  /** Why the latest attempt to connect has failed, unless there has been a connection since. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** Without a connection the call fails, so that it never goes to a server that the balancer has not checked. */
  start(call: StartedCall): void {
    if (this.#connection === undefined) return call.fail(this.#notConnected());
    this.#waiting.add(call);
    this.#openWaiting();
    if (this.#waiting.has(call)) call.once('error', () => this.#waiting.delete(call));
  }

  /** The calls that have been sent go on until they end. */
  close(): void {
    this.#closing.abort();
    if (this.#retry) backgroundTimers.cancel(this.#retry);
    this.#connection?.drain();
  }

  readonly #openWaiting = (): void => {
    for (const call of this.#waiting) {
      if (!this.#connection?.mayRequest) return;
      this.#waiting.delete(call);
      call.open(this.#connection, this.#openWaiting);
    }
  };

  #connect(): void {
    this.#dial().catch((error: NodeJS.ErrnoException) => this.#retryLater(error.code ?? error.name));
  }

  /** Rejects if Node refuses the address or the options. */
  async #dial(): Promise<void> {
    const { endpoint, getTls } = this.#options;
    const { signal } = this.#closing;
    const found = await findAddresses(endpoint);
    if (signal.aborted) return;
    if (found.length > 0) this.#addresses = found;

    const dialing = { endpoint, addresses: this.#addresses, tls: getTls(), signal };
    dial(dialing, (outcome) =>
      typeof outcome === 'string' ? this.#retryLater(outcome) : this.#use(outcome),
    );
  }

  #retryLater(failure: string): void {
    if (this.#closing.signal.aborted) return;
    this.#failure = failure;
    const delayMs = backoffDelayMs(RECONNECT, this.#failedAttempts++, { float: Math.random });
    this.#retry = backgroundTimers.schedule(delayMs, () => this.#connect());
    this.#options.onChange('failed');
  }

  #use(connection: ClientConnection): void {
    this.#connection = connection;
    this.#failedAttempts = 0;
    this.#failure = undefined;

    const { socket } = connection;
    socket.unref();
    connection.on('busy', () => socket.ref());
    connection.on('idle', () => socket.unref());
    connection.once('draining', () => this.#replace(connection));
    connection.once('close', () => this.#replace(connection));
    if (this.#keepaliveTimeMs > 0)
      keepPinging(connection, this.#keepaliveTimeMs, this.#options.keepaliveTimeoutMs);
    this.#options.onChange('opened');
  }

  #replace(connection: ClientConnection): void {
    if (this.#connection !== connection) return;
    this.#connection = undefined;
    for (const call of this.#waiting) call.fail(this.#notConnected());
    this.#waiting.clear();
    if (this.#closing.signal.aborted) return;

    if (connection.goAwayReason === 'too_many_pings') this.#keepaliveTimeMs *= 2;
    this.#connect();
    this.#options.onChange('lost');
  }

  #notConnected(): CallFailure {
    return new CallFailure(GrpcCode.UNAVAILABLE, `no connection to ${this.#options.endpoint.url}`, true);
  }
}
