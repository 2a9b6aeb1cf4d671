import { abortedWhen, getClientAddress, getScheduler } from '@muster/admission';
import type { Clock } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Caller, EtcdCallOptions } from '@muster/kv';
import { invalidArgument, toGrpcStatus } from '../messages/status.ts';
import type { RpcEncoding } from '../rpc/encoding.ts';
import type { Method } from '../rpc/methods.ts';
import type { CallStream, StreamSession } from './session.ts';

type Responses = (request: unknown, options: EtcdCallOptions) => AsyncIterable<unknown>;

/** Takes one request and sends the values of an iterable, no faster than the client reads them. */
export class ServerStreamSession<In, Out> implements StreamSession<In> {
  readonly single = true;
  readonly ready = true;
  readonly #method: Method;
  readonly #responses: Responses;
  readonly #encoding: RpcEncoding<In, Out>;
  readonly #stream: CallStream<Out>;
  readonly #clock: Clock;
  readonly #abort = new AbortController();
  #started = false;
  #room: PromiseWithResolvers<void> | undefined;

  constructor(
    method: Method,
    responses: Responses,
    encoding: RpcEncoding<In, Out>,
    stream: CallStream<Out>,
    clock: Clock,
  ) {
    this.#clock = clock;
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
      const options = { ...this.#stream.options, signal, caller: this.#caller() };
      const responses = this.#responses(request, options)[Symbol.asyncIterator]();
      try {
        while (await this.#sendNext(responses, options.caller)) await this.#room?.promise;
      } finally {
        await responses.return?.();
      }
      if (!signal.aborted) this.#stream.end();
    } catch (thrown) {
      if (signal.aborted) return;
      if (method.servedBy !== 'concurrency') this.#stream.end(toGrpcStatus(thrown));
      else this.#stream.end(this.#encoding.concurrencyStatus(KvError.from(thrown), method));
    }
  }

  /** What the store holds for a stream is charged apart from unsent responses, because it outlasts them. */
  #caller(): Caller {
    const { signal } = this.#abort;
    const stream = this.#stream;
    const client = {
      address: getClientAddress(stream.options),
      connection: stream.options.caller?.connection ?? stream,
    };
    const hold = (bytes: number) => void (signal.aborted || stream.retain(bytes));
    return Object.assign(
      abortedWhen(client, () => signal.aborted),
      { hold },
    );
  }

  /** Returns false at the end. It is a function of its own so that no response is kept while the stream waits. */
  async #sendNext(responses: AsyncIterator<unknown>, caller: Caller): Promise<boolean> {
    const { signal } = this.#abort;
    if (signal.aborted) return false;
    const next = await responses.next();
    if (next.done) return false;
    // One write can wake thousands of streams, and each encodes its own response.
    const scheduler = getScheduler(this.#clock);
    if (scheduler.shouldYield) await scheduler.yield(caller);
    if (signal.aborted) return false;
    // This comes first because sending can close the session, when the client is over its memory budget.
    this.#room = Promise.withResolvers();
    if (this.#stream.send(this.#encoding.encode(this.#method.response, next.value))) this.#room = undefined;
    return true;
  }
}
