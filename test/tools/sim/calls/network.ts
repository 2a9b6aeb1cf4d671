/** Servers at their ports, and pools that reach them as undici's do. */
import type { Clock, Prng } from '@muster/base';
import {
  MISDIRECTED,
  type OpenProbeConnection,
  qualifyName,
  RequestController,
  SERVICE_HEADER,
} from '@muster/calls';
import {
  type Confirm,
  createProbe,
  type Dial,
  INSTANCE_CONNECT_TIMEOUT_MS,
  type PortProbe,
  toConfirmedName,
} from '@muster/services';
import type { Dispatcher } from 'undici';
import { isMisdirected } from '../../../../packages/sdk/src/node/registration/misdirected.ts';

/** `failing` responds to every request with an instant 503, as does `unready`, and `flaky` to every second one. */
export type Behaviour = 'healthy' | 'hung' | 'failing' | 'flaky' | 'unready';

/** A request whose path ends with one of these gets a 503, no response or a reset from every server. */
export const FAULTS = ['failing', 'hung', 'reset'] as const;
export type Fault = (typeof FAULTS)[number];
const readFault = (path: string) => FAULTS.find((fault) => path.endsWith(fault));

/** The service of a program that is not registered, and accepts any request. */
export const STRANGER = 'stranger';

export type Server = {
  readonly service: string;
  readonly id: string;
  readonly latencyMs: number;
  /** The wait that it reports to load probes. */
  readonly waitMs: number;
  behaviour: Behaviour;
  requests: number;
  /** Each function breaks the connection of one request in flight. */
  readonly resets: Set<() => void>;
  /** Whether it confirms its name when it is asked. A program that knows nothing of Muster does not. */
  confirms: boolean;
  /** Each function breaks a connection on which it was asked for that. */
  readonly questions: Set<() => void>;
  /** Each function answers a question that came while it hung. */
  readonly unanswered: (() => void)[];
};

/** A port that accepts connections for a dead server, and closes each when it has found that out. */
export type Forwarder = { readonly closesAfterMs: number };
type Port = Server | Forwarder | 'vanished';

type OnRequest = (server: Server | Forwarder, path: string, origin: string) => void;

const CONNECT_MS = 1;
const errorWith = (code: string) => Object.assign(new Error(code), { code });

export class SimNetwork {
  /** What is at each origin. The host of a `vanished` one is gone, so that nothing even refuses connections. */
  readonly ports = new Map<string, Port>();
  readonly probe: PortProbe;
  /** Hears of each request that waits for a connection to a host that is gone. */
  onVanished = (_path: string): void => {};
  /** Hears of each request whose connection breaks before its response. */
  onBreak = (_path: string): void => {};
  readonly #clock: Clock;
  readonly #prng: Prng;
  readonly #onRequest: OnRequest;

  /** `onRequest` hears of each request that reaches an application, or a forwarder without one. */
  constructor(clock: Clock, prng: Prng, onRequest: OnRequest) {
    this.probe = createProbe(this.#dial, clock);
    this.#clock = clock;
    this.#prng = prng;
    this.#onRequest = onRequest;
  }

  readonly #dial: Dial = (url, text, waitMs, done) => {
    let isCancelled = false;
    const report = (afterMs: number, result: Parameters<typeof done>[0]) =>
      this.#clock.schedule(afterMs, () => isCancelled || done(result));
    this.#connect(url, (found) => {
      if (typeof found !== 'object') report(0, found ? 'silent' : 'refused');
      else if ('closesAfterMs' in found && found.closesAfterMs < waitMs)
        report(found.closesAfterMs, 'closed');
      else if (text && 'behaviour' in found && found.behaviour !== 'hung') report(1, 'data');
      else report(waitMs, 'open');
    });
    return () => (isCancelled = true);
  };

  /** A server that hangs answers when it has recovered. */
  readonly confirm: Confirm = (url, name, report) => {
    let isOver = false;
    const fail = () => {
      if (!isOver) report(false);
      isOver = true;
    };
    const answer = (server: Server) => {
      if (isOver) return;
      if (server.behaviour === 'hung') server.unanswered.push(() => answer(server));
      else if (server.confirms && toConfirmedName(undefined, server.service, server.id) === name)
        report(true);
      else fail();
    };
    this.#connect(url, (found) => {
      if (typeof found !== 'object') return fail();
      if ('closesAfterMs' in found) return void this.#clock.schedule(found.closesAfterMs, fail);
      found.questions.add(fail);
      answer(found);
    });
    return () => (isOver = true);
  };

  readonly openPool = (origin: string) => ({
    close() {},
    dispatch: (options: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler) => {
      if (this.ports.get(origin) === 'vanished') this.onVanished(options.path);
      this.#connect(origin, (found) => {
        if (typeof found === 'object') this.#request(origin, found, options, handler);
        else
          new RequestController(handler).reportError(
            errorWith(found ? 'UND_ERR_CONNECT_TIMEOUT' : 'ECONNREFUSED'),
          );
      });
      return true;
    },
  });

  /** A server that hangs or fails claims to be idle. */
  readonly openProbeConnection: OpenProbeConnection = ({ origin }, onAnswer) => {
    let generation = 0;
    const ask = (asked = generation) =>
      this.#connect(origin, (found) => {
        if (asked !== generation) return;
        if (typeof found !== 'object' || !('behaviour' in found)) return onAnswer(undefined);
        const requests = found.behaviour === 'healthy' ? found.resets.size + this.#prng.int(0, 2) : 0;
        onAnswer({ requests, waitMs: found.waitMs });
      });
    return { ask, close: () => void generation++ };
  };

  #connect(origin: string, done: (found: Port | undefined) => void): void {
    this.#clock.schedule(CONNECT_MS, () => {
      const found = this.ports.get(origin);
      if (found === 'vanished') this.#clock.schedule(INSTANCE_CONNECT_TIMEOUT_MS, () => done(found));
      else done(found);
    });
  }

  #request(
    origin: string,
    server: Server | Forwarder,
    options: Dispatcher.DispatchOptions,
    handler: Dispatcher.DispatchHandler,
  ): void {
    let isOver = false;
    const end = (error?: unknown) => {
      if (isOver) return;
      isOver = true;
      if ('resets' in server) server.resets.delete(reset);
      if (error) controller.reportError(error as Error);
      else controller.reportEnd();
    };
    const controller = new RequestController(handler, end);
    const reset = () => {
      if (!isOver) this.onBreak(options.path);
      end(errorWith('UND_ERR_SOCKET'));
    };
    const respond = (afterMs: number, status: number, headers: string[] = []) =>
      this.#clock.schedule(afterMs, () => {
        try {
          if (!isOver) controller.reportHead(status, headers);
        } catch (error) {
          end(error);
        }
        end();
      });
    try {
      controller.reportStart();
    } catch (error) {
      end(error);
    }
    if (isOver) return;
    if ('closesAfterMs' in server) {
      this.#onRequest(server, options.path, origin);
      return void this.#clock.schedule(server.closesAfterMs, reset);
    }
    if (server.service !== STRANGER && isForAnother(origin, server, options))
      return void respond(1, MISDIRECTED, [SERVICE_HEADER, 'unknown']);
    server.resets.add(reset);
    this.#onRequest(server, options.path, origin);
    const { latencyMs } = server;
    const behaviour = readFault(options.path) ?? server.behaviour;
    if (behaviour === 'reset') this.#clock.schedule(1, reset);
    else if (
      behaviour === 'failing' ||
      behaviour === 'unready' ||
      (behaviour === 'flaky' && server.requests++ % 2 === 0)
    )
      respond(1, 503);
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
