/** The HTTP client of the neighbour, the one client that asks for too much. */
import { once, setMaxListeners } from 'node:events';
import { Agent, type ClientRequest, type IncomingMessage, request } from 'node:http';
import { connect } from 'node:net';
import { json } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { WebSocket } from 'ws';

/** A member shares its time among addresses, so the neighbour has another address than its victim. */
const LOCAL_ADDRESS = '127.0.0.3';
/** A client that was refused or cut off waits this long, in ms, before it asks again. */
const RETRY_MS = 20;
const TIMED_OUT = 503;

export type Call = {
  readonly path: string;
  /** A call with a body is a POST, and one without is a GET. */
  readonly body?: Buffer;
  /** The status that shows that the member has done the work. It is 200 if absent. */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
};

/** Returns a call of etcd's JSON API. */
export function v3(path: string, body: object): Call {
  return { path: `/v3/${path}`, body: Buffer.from(JSON.stringify(body)) };
}

/** Talks to one member until `leave` is called. After that, whatever was under way rejects. */
export class Neighbour {
  readonly #port: number;
  readonly #agent = new Agent({ keepAlive: true, maxFreeSockets: Number.POSITIVE_INFINITY });
  readonly #leaving = new AbortController();
  readonly #served = Promise.withResolvers<void>();
  /** The last thing that went wrong, which explains a scenario that was never served. */
  trouble = 'no answer came';

  constructor(port: number) {
    this.#port = port;
    setMaxListeners(0, this.#leaving.signal);
  }

  /** Resolves once the member has done what the scenario is about, so that a scenario cannot pass by being refused. */
  get served(): Promise<void> {
    return this.#served.promise;
  }

  get hasLeft(): boolean {
    return this.#leaving.signal.aborted;
  }

  markServed(): void {
    this.#served.resolve();
  }

  leave(): void {
    this.#leaving.abort();
    this.#agent.destroy();
  }

  pause(ms: number): Promise<void> {
    return delay(ms, undefined, { signal: this.#leaving.signal });
  }

  /** Makes a call and drops the answer's body. Rejects unless the status is the expected one. */
  async send(call: Call): Promise<IncomingMessage> {
    const response = await this.#respond(call);
    await finished(response.resume());
    return response;
  }

  /** Like `send`, for a write that a busy machine may apply only after the member has answered that it timed out. */
  async sendSlow(call: Call): Promise<void> {
    await this.send(call).catch((error) => {
      if (error.cause !== TIMED_OUT) throw error;
    });
  }

  /** Makes a call and returns the answer's JSON. Rejects unless the status is the expected one. */
  async ask<T>(call: Call): Promise<T> {
    return (await json(await this.#respond(call))) as T;
  }

  /** Has each of `clients` do `work` again and again, with `pauseMs` in between. Rejects when the neighbour leaves. */
  async repeat(
    clients: number,
    work: Call | ((client: number) => Promise<unknown>),
    pauseMs = 0,
  ): Promise<void> {
    const loop = async (client: number): Promise<never> => {
      for (;;) {
        try {
          await (typeof work === 'function' ? work(client) : this.send(work));
          this.markServed();
          if (pauseMs > 0) await this.pause(pauseMs);
        } catch (error) {
          this.trouble = String(error);
          await this.pause(RETRY_MS);
        }
      }
    };
    await Promise.all(Array.from({ length: clients }, (_, client) => loop(client)));
  }

  /**
   * Opens a stream for many requests. `onResponse` is told of each response, which is dropped. It is a WebSocket, because
   * over HTTP/1.1 etcd reads no further requests once it has responded.
   */
  async stream(path: string, onResponse: () => void): Promise<WebSocket> {
    const { signal } = this.#leaving;
    const socket = new WebSocket(`ws://127.0.0.1:${this.#port}${path}`, {
      localAddress: LOCAL_ADDRESS,
      perMessageDeflate: false,
    });
    socket.on('message', onResponse).on('error', (error) => (this.trouble = String(error)));
    signal.addEventListener('abort', () => socket.terminate());
    await once(socket, 'open', { signal });
    return socket;
  }

  /** Opens one stream with these watches, and resolves when it has had as many responses. */
  async watchMany(creates: readonly object[]): Promise<void> {
    const created = Promise.withResolvers<void>();
    let responses = 0;
    const socket = await this.stream('/v3/watch', () => ++responses === creates.length && created.resolve());
    for (const create of creates) socket.send(JSON.stringify({ create_request: create }));
    await created.promise;
  }

  /** Opens one watch over HTTP, and resolves once it is created. `onEvents` is told of the responses that follow. */
  async watch(create: object, onEvents: () => void = () => {}): Promise<IncomingMessage> {
    const response = await this.#respond(v3('watch', { create_request: create }));
    let lines = 0;
    return response.on('data', (chunk: Buffer) => {
      for (let at = chunk.indexOf('\n'); at >= 0; at = chunk.indexOf('\n', at + 1))
        if (++lines > 1) onEvents();
    });
  }

  /** Asks for `path` and reads no more of the answer than Node buffers. */
  getUnread(path: string): void {
    const socket = connect({
      port: this.#port,
      host: '127.0.0.1',
      localAddress: LOCAL_ADDRESS,
      signal: this.#leaving.signal,
    });
    socket.on('error', (error) => (this.trouble = String(error)));
    socket.once('readable', () => String(socket.read(12)) === 'HTTP/1.1 200' && this.markServed());
    socket.write(`GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
  }

  #respond(call: Call): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const sent = this.#request(call, call.body === undefined ? 'GET' : 'POST');
      sent.once('error', reject).end(call.body);
      sent.once('response', (response) => {
        if (response.statusCode === (call.status ?? 200)) return resolve(response);
        response.resume();
        reject(new Error(`${call.path} answered ${response.statusCode}`, { cause: response.statusCode }));
      });
    });
  }

  #request({ path, headers }: Call, method: string): ClientRequest {
    this.#leaving.signal.throwIfAborted();
    return request({
      host: '127.0.0.1',
      port: this.#port,
      localAddress: LOCAL_ADDRESS,
      agent: this.#agent,
      method,
      path,
      headers: { 'content-type': 'application/json', ...headers },
    }).on('error', (error) => (this.trouble = String(error)));
  }
}
