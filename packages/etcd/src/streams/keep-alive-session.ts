import type { EtcdApi } from '@muster/kv';
import type { Encoding } from '../encoding.ts';
import { METHODS } from '../methods.ts';
import { statusOf } from '../status.ts';
import type { CallStream, StreamSession } from './session.ts';

/** Renews leases. Each request gets one response, in order, and the stream ends when the requests do. */
export class KeepAliveSession<In, Out> implements StreamSession<In> {
  readonly #api: EtcdApi;
  readonly #encoding: Encoding<In, Out>;
  readonly #stream: CallStream<Out>;
  #busy = false;
  #full = false;
  #inputEnded = false;
  #closed = false;

  constructor(api: EtcdApi, encoding: Encoding<In, Out>, stream: CallStream<Out>) {
    this.#api = api;
    this.#encoding = encoding;
    this.#stream = stream;
  }

  get ready(): boolean {
    return !this.#busy && !this.#full;
  }

  message(input: In): void {
    const method = METHODS.leaseKeepAlive;
    const request = this.#encoding.decode(method.request, input);
    this.#busy = true;
    this.#api.leaseKeepAlive(request, this.#stream.options).then(
      (result) => {
        if (this.#closed) return;
        this.#full = !this.#stream.send(this.#encoding.encode(method.response, result));
        this.#answered();
      },
      (error) => {
        if (!this.#closed) this.#stream.end(statusOf(error));
      },
    );
  }

  inputEnded(): void {
    this.#inputEnded = true;
    if (!this.#busy) this.#stream.end();
  }

  room(): void {
    this.#full = false;
    if (this.ready) this.#stream.resumeInput();
  }

  close(): void {
    this.#closed = true;
  }

  #answered(): void {
    this.#busy = false;
    if (this.#inputEnded) this.#stream.end();
    else if (this.ready) this.#stream.resumeInput();
  }
}
