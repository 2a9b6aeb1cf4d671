/** Servers at their ports, and pools that reach them as undici's do. */
import type { Clock, Prng } from '@muster/base';
import {
  INSTANCE_CONNECT_TIMEOUT_MS,
  MISDIRECTED,
  type Probe,
  qualifyName,
  SERVICE_HEADER,
} from '@muster/calls';
import type { Dispatcher } from 'undici';
import { isMisdirected } from '../../../../packages/sdk/src/node/registration/misdirected.ts';

/** `failing` responds to every request with an instant 503, and `flaky` to every second one. */
export type Behaviour = 'healthy' | 'hung' | 'failing' | 'flaky';

export type Server = {
  readonly service: string;
  readonly id: string;
  readonly latencyMs: number;
  behaviour: Behaviour;
  requests: number;
  /** Each function breaks the connection of one request in flight. */
  readonly resets: Set<() => void>;
};

/** The interface of undici's handlers up to version 7. */
type Handler = {
  onConnect(abort: (reason: Error) => void): void;
  onHeaders(status: number, headers: string[], resume: () => void, text: string): boolean;
  onComplete(trailers: null): void;
  onError(error: Error): void;
};

const CONNECT_MS = 1;
const errorWith = (code: string) => Object.assign(new Error(code), { code });

export class SimNetwork {
  /** What is at each origin. The host of a `vanished` one is gone, so that nothing even refuses connections. */
  readonly ports = new Map<string, Server | 'vanished'>();
  readonly #clock: Clock;
  readonly #prng: Prng;
  readonly #onRequest: (server: Server, path: string) => void;

  /** `onRequest` hears of each request that reaches an application. */
  constructor(clock: Clock, prng: Prng, onRequest: (server: Server, path: string) => void) {
    this.#clock = clock;
    this.#prng = prng;
    this.#onRequest = onRequest;
  }

  readonly probe: Probe = (url, done) => {
    let isCancelled = false;
    this.#connect(url, (found) => {
      if (!isCancelled) done(found === 'vanished' ? 'silent' : found ? 'accepted' : 'refused');
    });
    return () => (isCancelled = true);
  };

  readonly openPool = (origin: string) => ({
    close() {},
    dispatch: (options: Dispatcher.DispatchOptions, given: Dispatcher.DispatchHandler) => {
      const handler = given as unknown as Handler;
      this.#connect(origin, (found) => {
        if (typeof found === 'object') this.#request(origin, found, options, handler);
        else handler.onError(errorWith(found ? 'UND_ERR_CONNECT_TIMEOUT' : 'ECONNREFUSED'));
      });
      return true;
    },
  });

  #connect(origin: string, done: (found: Server | 'vanished' | undefined) => void): void {
    this.#clock.schedule(CONNECT_MS, () => {
      const found = this.ports.get(origin);
      if (found === 'vanished') this.#clock.schedule(INSTANCE_CONNECT_TIMEOUT_MS, () => done(found));
      else done(found);
    });
  }

  #request(origin: string, server: Server, options: Dispatcher.DispatchOptions, handler: Handler): void {
    let isOver = false;
    const end = (error?: unknown) => {
      if (isOver) return;
      isOver = true;
      server.resets.delete(reset);
      if (error) handler.onError(error as Error);
      else handler.onComplete(null);
    };
    const reset = () => end(errorWith('UND_ERR_SOCKET'));
    const respond = (afterMs: number, status: number, headers: string[] = []) =>
      this.#clock.schedule(afterMs, () => {
        try {
          if (!isOver) handler.onHeaders(status, headers, () => {}, '');
        } catch (error) {
          end(error);
        }
        end();
      });
    try {
      handler.onConnect(end);
    } catch (error) {
      end(error);
    }
    if (isOver) return;
    if (isForAnother(origin, server, options))
      return void respond(1, MISDIRECTED, [SERVICE_HEADER, 'unknown']);
    server.resets.add(reset);
    this.#onRequest(server, options.path);
    const { behaviour, latencyMs } = server;
    if (behaviour === 'failing' || (behaviour === 'flaky' && server.requests++ % 2 === 0)) respond(1, 503);
    else if (behaviour !== 'hung') respond(latencyMs * (0.5 + this.#prng.float()), 200);
  }
}

/** Asks the check that a registered server makes. */
function isForAnother(origin: string, { service }: Server, options: Dispatcher.DispatchOptions): boolean {
  const list = options.headers as string[];
  const [host = '', port] = /[^/]+:(\d+)$/.exec(origin) ?? [];
  const headers = { host, [SERVICE_HEADER]: list.find((_, i) => list[i - 1] === SERVICE_HEADER) };
  const names = new Map([[qualifyName(undefined, service), 1]]);
  return isMisdirected(headers, Number(port), { names, ports: new Set() });
}
