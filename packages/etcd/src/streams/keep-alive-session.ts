import type { EtcdApi } from '@muster/kv';
import { type GrpcStatus, statusOf } from '../messages/status.ts';
import type { Encoding } from '../rpc/encoding.ts';
import { METHODS } from '../rpc/methods.ts';
import type { RenewalWindow, RenewalWindows } from './renewal-windows.ts';
import type { CallStream, StreamSession } from './session.ts';

/** A renewal whose response has not been sent. `respond` is set once its outcome is known. */
type Renewal = { respond?: () => void };

/**
 * Renews leases. Each request gets one response, in order, and the stream ends when the requests do. Several renewals
 * are under way at a time, because each takes a round trip to the peers, and a client may renew all its leases here.
 */
export class KeepAliveSession<In, Out> implements StreamSession<In> {
  readonly #api: EtcdApi;
  readonly #encoding: Encoding<In, Out>;
  readonly #stream: CallStream<Out>;
  readonly #window: RenewalWindow;
  readonly #renewals: Renewal[] = [];
  #full = false;
  #failed = false;
  #inputEnded = false;
  #inputError: GrpcStatus | undefined;
  #closed = false;

  constructor(api: EtcdApi, windows: RenewalWindows, encoding: Encoding<In, Out>, stream: CallStream<Out>) {
    this.#api = api;
    this.#encoding = encoding;
    this.#stream = stream;
    this.#window = windows.open(stream.options.caller?.address ?? '');
  }

  get ready(): boolean {
    return !this.#full && !this.#failed && this.#window.hasRoom();
  }

  message(input: In): void {
    const method = METHODS.leaseKeepAlive;
    const renewed = this.#api.leaseKeepAlive(
      this.#encoding.decode(method.request, input),
      this.#stream.options,
    );
    const renewal: Renewal = {};
    this.#renewals.push(renewal);
    this.#window.take();
    renewed.then(
      (result) =>
        this.#settle(renewal, () => {
          if (!this.#stream.send(this.#encoding.encode(method.response, result))) this.#full = true;
        }),
      (error) => {
        this.#failed = true;
        this.#settle(renewal, () => this.#stream.end(statusOf(error)));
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

  /** Renewals that are under way cannot be called off, so they keep their slot in the window until they end. */
  close(): void {
    this.#closed = true;
  }

  #settle(renewal: Renewal, respond: () => void): void {
    renewal.respond = respond;
    while (this.#renewals[0]?.respond) {
      const first = this.#renewals.shift();
      this.#window.leave();
      if (!this.#closed) first?.respond?.();
    }
    if (this.#closed) return;
    if (this.#inputEnded) this.inputEnded();
    else if (this.ready) this.#stream.resumeInput();
  }
}
