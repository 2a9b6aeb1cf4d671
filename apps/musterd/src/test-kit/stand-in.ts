import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';

/** Answers a request to a stand-in. If it throws, the error is logged and the answer has status 500. */
export type Handler = (request: Request) => Response | Promise<Response>;

/** An HTTP server on loopback. Like the registry, it does not keep the process alive. */
export class StandIn {
  handler: Handler;
  /** Resolves when the server listens. */
  readonly url: Promise<string>;
  readonly #name: string;
  readonly #server: Server;

  constructor(name: string, handler: Handler) {
    this.#name = name;
    this.handler = handler;
    const listener = getRequestListener((request) => this.#answer(request), { overrideGlobalObjects: false });
    const server = createServer(listener).on('connection', (socket) => socket.unref());
    this.#server = server.listen(0, '127.0.0.1').unref();
    this.url = once(server, 'listening').then(
      () => `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    );
  }

  /** Cuts the requests in flight, as a crash would. */
  async close(): Promise<void> {
    await this.url;
    const closed = once(this.#server.close(), 'close');
    this.#server.closeAllConnections();
    await closed;
  }

  async #answer(request: Request): Promise<Response> {
    try {
      // The adapter's request only imitates the platform's class, so `new Request(request)` would refuse it.
      const { url, method, headers, body, signal } = request;
      const init = { method, headers, body, signal, duplex: 'half' } as RequestInit;
      const response = await this.handler(new Request(url, init));
      if (typeof response?.status === 'number' && typeof response.arrayBuffer === 'function') return response;
      throw new TypeError('expected the handler to return a Response, such as Response.json({ id: 7 })');
    } catch (error) {
      const text = `the stand-in ${this.#name} failed at ${request.method} ${new URL(request.url).pathname}:`;
      console.error(text, error);
      return new Response(`${text} ${error}`, { status: 500 });
    }
  }
}
