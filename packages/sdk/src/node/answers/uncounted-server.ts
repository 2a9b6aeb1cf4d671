/** Tells whether a server that reports no answers gets business all the same. A trial on it would vouch for nothing. */
import type { IncomingMessage } from 'node:http';
import type { Server } from 'node:net';
import { isFromChecker } from './business.ts';
import { Routes } from './routes.ts';

/** A server counts as busy for this long after a request, which is the usual length of a trial. */
const BUSY_MS = 10_000;

export class UncountedServer {
  readonly #server: Server;
  readonly #checkPath: string | undefined;
  #routes: Routes | undefined;
  #busyAtMs = Number.NEGATIVE_INFINITY;

  constructor(server: Server, checkPath: string | undefined) {
    this.#server = server;
    this.#checkPath = checkPath === '/' ? undefined : checkPath;
  }

  get isBusy(): boolean {
    return performance.now() - this.#busyAtMs < BUSY_MS;
  }

  /** Begins to look at the requests, which only a program that reads a configuration needs. */
  watch(): void {
    if (this.#routes) return;
    const routes = new Routes();
    this.#routes = routes;

    const server = this.#server;
    const emit = server.emit as (event: string | symbol, ...values: unknown[]) => boolean;
    server.emit = (event: string | symbol, ...values: unknown[]) => {
      if (event === 'request') this.#note(values[0] as IncomingMessage, routes);
      return emit.call(server, event, ...values);
    };
  }

  #note({ method = '', url = '', headers }: IncomingMessage, routes: Routes): void {
    if (url === this.#checkPath || isFromChecker(method, headers['user-agent'])) return;
    if (routes.find(method, url, false).isBusiness) this.#busyAtMs = performance.now();
  }
}
