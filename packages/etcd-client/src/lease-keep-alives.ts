import { type Clock, IntegerMap, type Timer } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { METHODS } from '@muster/etcd';
import type { EtcdCallOptions, WithHeader } from '@muster/kv';
import type { CallSender } from './call-sender.ts';
import type { EndpointChannel } from './channel.ts';
import type { GrpcCall } from './grpc/call.ts';
import { CallFailure, canceled, connectionDropped, deadlineExceeded } from './grpc/call-failure.ts';
import { CLIENT_LIMITS, type ClientCounts } from './limits.ts';
import type { Sending } from './options.ts';

type Renewal = WithHeader<{ readonly id: bigint; readonly ttlSeconds: number }>;
type Call = GrpcCall<{ readonly id: bigint }, Renewal>;

/**
 * Sends the keepalives of all leases over a few streams per endpoint and credential. One stream is enough until keepalives queue
 * on it, because etcd serves a stream's requests in turn.
 */
export class KeepAlives {
  readonly #sender: CallSender;
  /** The open streams by endpoint and credential, oldest first. */
  readonly #groups = new Map<string, Set<KeepAliveStream>>();
  #streamCount = 0;
  readonly #streamsMax: number;

  constructor(sender: CallSender, counts: ClientCounts = CLIENT_LIMITS) {
    this.#sender = sender;
    this.#streamsMax = counts.streamGroups;
  }

  /** Renews a lease once. The response for an unknown lease has `ttlSeconds` 0. */
  renew(id: bigint, options: EtcdCallOptions | undefined): Promise<Renewal> {
    return this.#sender.attempt(METHODS.leaseKeepAlive.repeatable({ id }), options, (channel, sending) =>
      this.#renewOn(channel, id, sending),
    );
  }

  close(): void {
    for (const group of this.#groups.values()) for (const stream of group) stream.close();
  }

  /**
   * A server denies a renewal by ending the stream, without naming the lease. Each renewal that was waiting on that
   * stream is therefore repeated in a call of its own.
   */
  async #renewOn(channel: EndpointChannel, id: bigint, sending: Sending): Promise<Renewal> {
    const { clock } = this.#sender;
    const startMs = clock.nowMs();
    const stream = this.#chooseStream(channel, sending);
    if (stream === undefined) return channel.unary(METHODS.leaseKeepAlive, { id }, sending);
    try {
      return await channel.awaitRenewal(stream.renew(id, sending));
    } catch (error) {
      if (!(error instanceof CallFailure) || error.code !== GrpcCode.PERMISSION_DENIED) throw error;
      const timeoutMs = sending.timeoutMs && Math.max(1, sending.timeoutMs - (clock.nowMs() - startMs));
      return channel.unary(METHODS.leaseKeepAlive, { id }, { ...sending, timeoutMs });
    }
  }

  /** Prefers the oldest stream, so that the others become idle after a burst. Returns `undefined` if other credentials have all streams. */
  #chooseStream(channel: EndpointChannel, sending: Sending): KeepAliveStream | undefined {
    const { token, impersonate, requireLeader } = sending;
    const key = `${channel.endpoint.url} ${requireLeader} ${JSON.stringify(impersonate)} ${token ?? ''}`;
    const group = this.#groups.get(key) ?? new Set();

    let shortest: KeepAliveStream | undefined;
    for (const stream of group) {
      if (stream.size < CLIENT_LIMITS.keepAliveBacklog) return stream;
      if (!shortest || stream.size < shortest.size) shortest = stream;
    }

    const hasRoom = group.size < CLIENT_LIMITS.keepAliveStreams && this.#streamCount < this.#streamsMax;
    if (!hasRoom) return shortest;
    const call = channel.duplex(METHODS.leaseKeepAlive, { token, impersonate, requireLeader });
    return this.#addStream(key, group, call);
  }

  #addStream(key: string, group: Set<KeepAliveStream>, call: Call): KeepAliveStream {
    const stream = new KeepAliveStream(call, this.#sender.clock, () => {
      this.#streamCount--;
      group.delete(stream);
      if (group.size === 0) this.#groups.delete(key);
    });
    this.#streamCount++;
    group.add(stream);
    this.#groups.set(key, group);
    return stream;
  }
}

/** Matches responses to requests by lease id, and within one lease by their order. */
class KeepAliveStream {
  readonly #stream: Call;
  readonly #clock: Clock;
  readonly #onEnd: () => void;
  readonly #pending = new IntegerMap<bigint, PromiseWithResolvers<Renewal>[]>();
  #size = 0;
  #ended = false;
  #idle: Timer | undefined;

  constructor(stream: Call, clock: Clock, onEnd: () => void) {
    this.#stream = stream;
    this.#clock = clock;
    this.#onEnd = onEnd;
    stream.on('data', (answer: Renewal) => this.#take(answer));
    stream.on('error', (failure) => this.#end(failure));
    stream.on('end', () => this.#end(connectionDropped()));
  }

  /** The number of keepalives that await their responses. */
  get size(): number {
    return this.#size;
  }

  renew(id: bigint, { timeoutMs, signal }: Sending): Promise<Renewal> {
    if (this.#size >= CLIENT_LIMITS.keepAlivesInFlight) {
      throw new CallFailure(GrpcCode.RESOURCE_EXHAUSTED, 'too many keepalives wait for their answers');
    }
    if (this.#idle) this.#clock.cancel(this.#idle);
    this.#idle = undefined;
    const answer = Promise.withResolvers<Renewal>();
    const queue = this.#pending.get(id);
    if (queue) queue.push(answer);
    else this.#pending.set(id, [answer]);
    this.#size++;
    this.#stream.write({ id });
    return this.#within(answer, timeoutMs, signal);
  }

  close(): void {
    this.#end(canceled());
  }

  /** An abandoned request stays in the queue, so that its response is not mistaken for that of a later request. */
  #within(
    answer: PromiseWithResolvers<Renewal>,
    timeoutMs: number | undefined,
    signal: AbortSignal | undefined,
  ) {
    const late = () => answer.reject(deadlineExceeded());
    const abort = () => answer.reject(canceled());
    const timer = timeoutMs === undefined ? undefined : this.#clock.schedule(timeoutMs, late);
    signal?.addEventListener('abort', abort, { once: true });
    return answer.promise.finally(() => {
      if (timer) this.#clock.cancel(timer);
      signal?.removeEventListener('abort', abort);
    });
  }

  #take(answer: Renewal): void {
    const queue = this.#pending.get(answer.id);
    const first = queue?.shift();
    if (!queue || !first) return;
    this.#size--;
    if (queue.length === 0) this.#pending.delete(answer.id);
    first.resolve(answer);
    if (this.#size === 0 && !this.#ended) {
      this.#idle = this.#clock.schedule(CLIENT_LIMITS.keepAliveIdleMs, () => this.close());
    }
  }

  #end(failure: CallFailure): void {
    if (this.#ended) return;
    this.#ended = true;
    if (this.#idle) this.#clock.cancel(this.#idle);
    this.#onEnd();
    this.#stream.cancel();
    for (const queue of this.#pending.values()) for (const { reject } of queue) reject(failure);
    this.#pending.clear();
  }
}
