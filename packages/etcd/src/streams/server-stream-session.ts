import { type Deferred, deferred } from '@muster/base';
import { KvError } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import type { Encoding } from '../encoding.ts';
import type { Method } from '../methods.ts';
import { invalidArgument, statusOf } from '../status.ts';
import type { CallStream, StreamSession } from './session.ts';

type Responses = (request: unknown, options: CallOptions) => AsyncIterable<unknown>;

/** Takes one request and sends the values of an iterable, no faster than the client reads them. */
export class ServerStreamSession<In, Out> implements StreamSession<In> {
  readonly single = true;
  readonly ready = true;
  readonly #method: Method;
  readonly #responses: Responses;
  readonly #encoding: Encoding<In, Out>;
  readonly #stream: CallStream<Out>;
  readonly #abort = new AbortController();
  #started = false;
  #room: Deferred<void> | undefined;

  constructor(method: Method, responses: Responses, encoding: Encoding<In, Out>, stream: CallStream<Out>) {
    this.#method = method;
    this.#responses = responses;
    this.#encoding = encoding;
    this.#stream = stream;
  }

  message(input: In): void {
    if (this.#started) return;
    this.#started = true;
    void this.#run(this.#encoding.decode(this.#method.request, input));
  }

  inputEnded(): void {
    if (this.#started) return;
    const { emptyRequest } = this.#encoding;
    if (emptyRequest === undefined) this.#stream.end(invalidArgument('EOF'));
    else this.message(emptyRequest);
  }

  room(): void {
    this.#room?.resolve();
  }

  close(): void {
    this.#abort.abort(new KvError('CANCELED'));
    this.#room?.resolve();
  }

  async #run(request: unknown): Promise<void> {
    const { signal } = this.#abort;
    const method = this.#method;
    try {
      for await (const response of this.#responses(request, { ...this.#stream.options, signal })) {
        if (signal.aborted) return;
        // This comes first because sending can close the session, when the client is over its memory budget.
        this.#room = deferred();
        if (!this.#stream.send(this.#encoding.encode(method.response, response))) await this.#room.promise;
        if (signal.aborted) return;
      }
      if (!signal.aborted) this.#stream.end();
    } catch (thrown) {
      if (signal.aborted) return;
      if (method.servedBy !== 'concurrency') this.#stream.end(statusOf(thrown));
      else this.#stream.end(this.#encoding.concurrencyStatus(KvError.from(thrown), method));
    }
  }
}
