import { type Clock, Waiters } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import type { EndpointChannel } from './channel.ts';
import { CallFailure, canceled, deadlineExceeded } from './grpc/call-failure.ts';
import { CLIENT_LIMITS } from './limits.ts';
import type { EtcdConnectOptions } from './options.ts';

/**
 * Picks the endpoint for each call. It rotates over the healthy endpoints or, if sticky, keeps one while it is healthy.
 * An endpoint whose latest call failed is used only if no other is connected.
 */
export class EndpointBalancer {
  readonly #clock: Clock;
  readonly #dialTimeoutMs: number;
  readonly #waitForReady: () => boolean;
  readonly #sticky: boolean;
  readonly #allows: (channel: EndpointChannel) => boolean;
  readonly #waiters = new Waiters();
  #channels: readonly EndpointChannel[] = [];
  #cursor = 0;
  #closed = false;

  constructor(clock: Clock, options: EtcdConnectOptions, allows: (channel: EndpointChannel) => boolean) {
    this.#allows = allows;
    this.#clock = clock;
    this.#sticky = options.balance === 'sticky';
    this.#dialTimeoutMs = options.dialTimeoutMs ?? CLIENT_LIMITS.dialTimeoutMs;
    this.#waitForReady = options.waitForReady ?? (() => true);
  }

  get size(): number {
    return this.#channels.length;
  }

  get channels(): readonly EndpointChannel[] {
    return this.#channels;
  }

  /** Replaces the endpoints. `cursor` is the index of the one to try first, unless the one that was next stays. */
  use(channels: readonly EndpointChannel[], cursor = this.#cursor): void {
    const kept = channels.indexOf(this.#channels[this.#cursor] as EndpointChannel);
    this.#channels = channels;
    this.#cursor = kept < 0 ? cursor : kept;
    this.wake();
  }

  /** Makes `to` the next endpoint, if `from` is that now. */
  pass(from: EndpointChannel, to: EndpointChannel): void {
    if (this.#channels[this.#cursor] === from && this.#channels.includes(to))
      this.#cursor = this.#channels.indexOf(to);
  }

  /** Wakes the waiting calls after a connection has opened or closed. */
  wake(): void {
    this.#waiters.wake();
  }

  close(): void {
    this.#closed = true;
    this.wake();
  }

  /** Returns the endpoint to use now, or `undefined` if none is connected. */
  pick(): EndpointChannel | undefined {
    const { length } = this.#channels;
    let second: EndpointChannel | undefined;
    for (let i = 0; i < length; i++) {
      const channel = this.#channels[(this.#cursor + i) % length] as EndpointChannel;
      if (!this.#allows(channel)) continue;
      if (channel.healthy) {
        this.#cursor = (this.#cursor + i + (this.#sticky ? 0 : 1)) % length;
        return channel;
      }
      if (channel.ready) second ??= channel;
    }
    if (second) this.#cursor = (this.#channels.indexOf(second) + 1) % length;
    return second;
  }

  /**
   * Waits for a connected endpoint. Rejects with a `CallFailure` when the signal fires, or when `timeoutMs` or the dial
   * timeout passes. Without `waitForReady` it waits only for a moment.
   */
  async ready(
    timeoutMs: number | undefined,
    signal: AbortSignal | undefined,
    waitForReady = this.#waitForReady(),
  ): Promise<EndpointChannel> {
    const dialMs = waitForReady ? this.#dialTimeoutMs : CLIENT_LIMITS.failFastMs;
    const endMs = this.#clock.nowMs() + Math.min(timeoutMs ?? dialMs, dialMs);
    for (;;) {
      if (this.#closed) throw new CallFailure(GrpcCode.CANCELLED, 'the client is closed', true);
      if (signal?.aborted) throw canceled(true);
      const channel = this.pick();
      if (channel) return channel;
      const leftMs = endMs - this.#clock.nowMs();
      if (leftMs <= 0) throw (timeoutMs ?? dialMs) < dialMs ? deadlineExceeded(true) : this.#unreachable();
      await this.#waiters.wait(this.#clock, leftMs, signal);
    }
  }

  /** Returns the message for a time at which no endpoint can be used. */
  describeEndpoints(): string {
    return `no connection to any of ${this.#channels.map(describeUnusable).join(', ')}`;
  }

  #unreachable(): CallFailure {
    return new CallFailure(GrpcCode.UNAVAILABLE, this.describeEndpoints(), true);
  }
}

function describeUnusable({ endpoint, ready, connectFailure }: EndpointChannel): string {
  const reason = ready ? 'not known to serve this cluster' : connectFailure;
  return reason === undefined ? endpoint.url : `${endpoint.url} (${reason})`;
}
