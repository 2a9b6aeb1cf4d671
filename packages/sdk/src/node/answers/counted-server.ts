/** Makes a server of `node:http`, `node:https` or `node:http2` count its answers for the instances that it is registered as. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { classifyStatus } from '@muster/contract';
import { Http1Answer, Http2Answer, readResponse, readStream, UpgradeAnswer, wasSent } from './answer.ts';
import { type ExchangeResult, ServedExchange, type ServedRequestHead, toResult } from './exchange.ts';
import { RequestSampler } from './sampler.ts';
import { type CountedInstance, ServerInstances } from './server-instances.ts';

/** Between two system calls, the processor has forgotten the code that counts. It runs several times faster for this many requests in a row. */
const BATCH = 128;

type StreamHeaders = IncomingHttpHeaders & { readonly ':method': string; readonly ':path'?: string };

export class CountedServer {
  readonly #instances = new ServerInstances();
  /** The requests in flight, and those that have ended since the last batch. */
  #exchanges: ServedExchange[] = [];
  /** The next batch is counted when there are this many exchanges, or when a report is due. */
  #batchAt = BATCH;
  readonly #sampler = new RequestSampler();
  /** The latest responses that are only skimmed. Most have ended by their batch, and so need no listener. */
  #unread: ServerResponse[] = [];
  /** The successes that were skimmed since the last exchange began. */
  #skimmed = 0;
  #lastSuccess: { readonly request: ServedRequestHead; readonly result: ExchangeResult } | undefined;
  /** The skimmed responses that outlast their batch share this listener. */
  readonly #skimResponse: (this: ServerResponse) => void;

  /** A listener for `upgrade` or `stream` would change what the server does, so this replaces its `emit`. */
  constructor(server: Server) {
    const endSkimmed = (response: ServerResponse) => this.#endSkimmed(response);
    this.#skimResponse = function () {
      endSkimmed(this);
    };

    const emit = server.emit as (event: string | symbol, ...values: unknown[]) => boolean;
    server.emit = (event: string | symbol, ...values: unknown[]) => {
      const exchange = this.#instances.isEmpty ? undefined : this.#open(event, values[0], values[1]);
      try {
        return emit.call(server, event, ...values);
      } finally {
        if (exchange) this.#follow(exchange);
      }
    };
  }

  add(instance: CountedInstance): void {
    instance.counter.catchUp = () => this.#countBatch();
    this.#instances.add(instance);
    this.#countBatch();
  }

  delete(instance: CountedInstance): void {
    this.#instances.delete(instance);
    if (this.#instances.isEmpty) this.#exchanges = [];
    this.#countBatch();
  }

  /** Returns the exchange that an event begins, unless that is no request or is only skimmed. HTTP/2 emits `request` in addition to `stream`. */
  #open(event: string | symbol, first: unknown, second: unknown): ServedExchange | undefined {
    if (event === 'stream') return this.#openStream(first as ServerHttp2Stream, second as StreamHeaders);
    if (event !== 'request' && event !== 'upgrade') return undefined;

    const request = first as IncomingMessage;
    const response = second as ServerResponse;
    if (request.httpVersionMajor !== 1) return undefined;
    if (event === 'request' && !this.#sampler.follows()) return void this.#skim(response);

    const answer =
      event === 'request' ? new Http1Answer(request, response) : new UpgradeAnswer(second as Socket);
    return new ServedExchange(request.method ?? '', request.url ?? '', request.headers, answer);
  }

  #openStream(stream: ServerHttp2Stream, headers: StreamHeaders): ServedExchange | undefined {
    const { ':method': method, ':path': path = '' } = headers;
    if (this.#sampler.follows()) return new ServedExchange(method, path, headers, new Http2Answer(stream));

    stream.on('close', () => {
      const progress = readStream(stream, true, false);
      const isSuccess =
        progress.ending === 'complete' && (progress.status === '200' || progress.status === 'OK');
      if (isSuccess) this.#addSkimmed();
      else this.#instances.count({ method, path, headers }, toResult(progress), 1);
    });
    return undefined;
  }

  #skim(response: ServerResponse): void {
    if (this.#unread.length === BATCH) this.#readSkimmed();
    if (this.#unread.push(response) === 1) this.#instances.markDue();
  }

  #readSkimmed(): void {
    const responses = this.#unread;
    this.#unread = [];
    for (const response of responses) {
      if (response.closed) this.#endSkimmed(response);
      else response.on('close', this.#skimResponse);
    }
  }

  #endSkimmed(response: ServerResponse): void {
    if (response.statusCode < 400 && wasSent(response)) return this.#addSkimmed();

    // Express keeps the path in `originalUrl` while its routers change `url`.
    const request: IncomingMessage & { originalUrl?: string } = response.req;
    const { method = '', url = '', originalUrl: path = url, headers, socket } = request;
    this.#instances.count({ method, path, headers }, toResult(readResponse(response, socket, 0)), 1);
  }

  #addSkimmed(): void {
    if (this.#skimmed++ === 0 && this.#exchanges.length === 0) this.#instances.markDue();
  }

  #follow(exchange: ServedExchange): void {
    exchange.skimmed = this.#skimmed;
    this.#skimmed = 0;
    exchange.follow();

    const count = this.#exchanges.push(exchange);
    if (count === 1) this.#instances.markDue();
    else if (count >= this.#batchAt) this.#countBatch();
  }

  /** Skimmed successes count as copies of the next success that was followed, or else of the last. */
  #countBatch(): void {
    this.#readSkimmed();
    const nowMs = performance.now();
    const open: ServedExchange[] = [];
    let copies = 0;
    for (const exchange of this.#exchanges) {
      copies += exchange.skimmed;
      exchange.skimmed = 0;
      const result = exchange.takeResult(nowMs);
      if (!result || result.status === 'pending') open.push(exchange);
      if (!result) continue;

      const isSuccess = classifyStatus(result.status) === 'success';
      const isCounted = this.#instances.count(exchange, result, isSuccess ? 1 + copies : 1);
      if (!isSuccess || !isCounted) continue;
      copies = 0;
      this.#lastSuccess = { request: exchange, result };
    }
    copies += this.#skimmed;
    if (copies > 0 && this.#lastSuccess)
      this.#instances.count(this.#lastSuccess.request, this.#lastSuccess.result, copies);

    this.#skimmed = 0;
    this.#exchanges = open;
    this.#batchAt = 2 * open.length + BATCH;
    this.#sampler.update(nowMs, this.#instances.hasTrial);
    if (open.length > 0) this.#instances.markDue();
  }
}
