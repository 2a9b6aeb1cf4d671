import type { Limiter, Release } from '@muster/admission';
import type { EtcdApi } from '@muster/kv';
import { type GrpcStatus, toGrpcStatus } from '../messages/status.ts';
import type { RpcEncoding } from '../rpc/encoding.ts';
import { METHODS } from '../rpc/methods.ts';
import type { CallStream, StreamSession } from './session.ts';

/** One stream has at most this many renewals under way. They share a round trip to the leader and a sync of the log. */
const WINDOW_MAX = 128;

/** A renewal whose response has not been sent. `respond` is set once its outcome is known. */
type Renewal = { respond?: () => void };

/**
 * Renews leases. Each request gets one response, in order, and the stream ends when the requests do. Several renewals
 * are under way at a time, because each takes a round trip to the peers, and a client may renew all its leases here.
 */
export class KeepAliveSession<In, Out> implements StreamSession<In> {
  readonly #api: EtcdApi;
  readonly #encoding: RpcEncoding<In, Out>;
  readonly #stream: CallStream<Out>;
  readonly #limiter: Limiter;
  /** The first renewal needs no permit. A further one is read only when the stream has a permit for it. */
  readonly #permits: Release[] = [];
  #awaitsPermit = false;
  readonly #renewals: Renewal[] = [];
  #full = false;
  #failed = false;
  #inputEnded = false;
  #inputError: GrpcStatus | undefined;
  #closed = false;

  constructor(api: EtcdApi, limiter: Limiter, encoding: RpcEncoding<In, Out>, stream: CallStream<Out>) {
    this.#api = api;
    this.#encoding = encoding;
    this.#stream = stream;
    this.#limiter = limiter;
  }

  get ready(): boolean {
    return !this.#full && !this.#failed && this.#hasRoom;
  }

  message(input: In): void {
    const method = METHODS.leaseKeepAlive;
    const renewed = this.#api.leaseKeepAlive(
      this.#encoding.decode(method.request, input),
      this.#stream.options,
    );
    const renewal: Renewal = {};
    this.#renewals.push(renewal);
    this.#askForPermit();
    renewed.then(
      (result) =>
        this.#settle(renewal, () => {
          if (!this.#stream.send(this.#encoding.encode(method.response, result))) this.#full = true;
        }),
      (error) => {
        this.#failed = true;
        this.#settle(renewal, () => this.#stream.end(toGrpcStatus(error)));
      },
    );
  }

  inputEnded(): void {
    this.#inputEnded = true;
    if (this.#renewals.length === 0) this.#stream.end(this.#inputError);
  }

  inputFailed(error: GrpcStatus): void {
    this.#failed = true;
    this.#inputError = error;
    this.inputEnded();
  }

  room(): void {
    this.#full = false;
    if (this.ready) this.#stream.resumeInput();
  }

  /** Renewals that are under way cannot be called off, so they keep their permits until they end. */
  close(): void {
    this.#closed = true;
  }

  get #hasRoom(): boolean {
    return this.#renewals.length <= this.#permits.length;
  }

  #askForPermit(): void {
    if (this.#awaitsPermit || this.#hasRoom || this.#renewals.length >= WINDOW_MAX) return;
    this.#awaitsPermit = true;
    let hasWaited = false;
    this.#limiter.acquire(this.#stream.options.caller, (release) => {
      this.#awaitsPermit = false;
      if (this.#closed || this.#hasRoom) return release();
      this.#permits.push(release);
      if (hasWaited && this.ready) this.#stream.resumeInput();
    });
    hasWaited = true;
  }

  #settle(renewal: Renewal, respond: () => void): void {
    renewal.respond = respond;
    while (this.#renewals[0]?.respond) {
      const first = this.#renewals.shift();
      if (!this.#closed) first?.respond?.();
      this.#permits.pop()?.();
    }
    if (this.#closed) return;
    this.#askForPermit();
    if (this.#inputEnded) this.inputEnded();
    else if (this.ready) this.#stream.resumeInput();
  }
}
