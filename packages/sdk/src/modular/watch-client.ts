import { browserClock } from '../browser/browser-clock.ts';
import { createBrowserTransport, openSocket } from '../browser/browser-transport.ts';
import { STREAM_LIMIT } from '../browser/network-errors.ts';
import { followVisibility } from '../browser/visibility.ts';
import { closedError, MusterError } from '../core/errors.ts';
import { type ConnectionStatus, type Logger, type Off, SILENT_LOGGER } from '../core/events.ts';
import { FirstReads } from '../core/first-reads.ts';
import { checkEvent, checkOptions } from '../core/options.ts';
import type { Entry } from '../kv/entry.ts';
import {
  type DiscoverOptions,
  discover as discoverOver,
  type ServiceView,
} from '../services/service-view.ts';
import { Connection } from '../transport/connection.ts';
import { Endpoints, splitEndpoints } from '../transport/endpoints.ts';
import { SseFallback } from '../transport/sse-fallback.ts';
import { createTokens, type TokenAuth, type TokenFunction } from '../transport/tokens.ts';
import type { Transport } from '../transport/transport.ts';
import { KvWatch, type Watch, type WatchOptions, type WatchSelector } from '../watch/kv-watch.ts';
import { SOCKET_CONTEXTS, type SocketContext } from '../watch/socket-context.ts';

type Sockets = Pick<Transport, 'openSocket'>;

export type WatchClientOptions = {
  /** The members, as for `connect`. Default: the origin of the page. */
  readonly endpoints?: string | readonly string[];
  /** The namespace of services. Default: `default`. */
  readonly namespace?: string;
  /**
   * A token for a server that has authentication enabled, or a function that supplies tokens, as for `connect`. Default: no
   * token.
   */
  readonly auth?: TokenAuth;
  /** Receives the client's log. By default nothing is logged. */
  readonly logger?: Logger;
  /** Pass `eventStreams` to work behind a proxy that blocks WebSockets. By default the client keeps retrying the WebSocket. */
  readonly fallback?: (logger: Logger) => Sockets;
};

/** The handle that the functions of this module take. It connects on first use. */
export interface WatchClient extends AsyncDisposable {
  /** Returns the state of the socket that watches and views share. */
  status(): ConnectionStatus;
  /** Calls `listener` whenever `status()` changes, until the returned function is called. */
  on(event: 'status', listener: (status: ConnectionStatus) => void): Off;
  /** Ends the client's watches and views, and closes its socket. */
  close(): Promise<void>;
}

function getContext(client: WatchClient): SocketContext {
  const found = SOCKET_CONTEXTS.get(client);
  if (found && !('kv' in client)) return found;
  throw new MusterError('BAD_REQUEST', 'expected a client from createWatchClient()');
}

/** Creates a small client that only reads and watches. Use `connect()` for the full API. */
export function createWatchClient(options: WatchClientOptions = {}): WatchClient {
  checkOptions('createWatchClient', options, {
    endpoints: 1,
    namespace: 1,
    auth: 1,
    logger: 1,
    fallback: 1,
  });
  const { namespace, auth, logger = SILENT_LOGGER } = options;
  if (auth) checkOptions('auth', auth, { token: 1 });
  const clock = browserClock;
  const prng = { float: Math.random };
  const login = auth && createTokens(auth, { clock, prng, logger });
  const connection = new Connection({
    endpoints: new Endpoints(
      splitEndpoints(options.endpoints ?? globalThis.location?.origin ?? ''),
      clock,
      prng,
    ),
    transport: options.fallback?.(logger) ?? { openSocket },
    clock,
    prng,
    logger,
    headers: {},
    clientName: 'muster-sdk',
    login,
  });
  const stopFollowing = followVisibility(connection, clock);
  const firstReads = new FirstReads();
  const client: WatchClient = {
    status: () => connection.status,
    on: (event, listener) => {
      checkEvent('a client', event, 'status');
      return connection.onStatus(listener);
    },
    async close() {
      firstReads.close();
      stopFollowing();
      connection.close();
      login?.close?.();
    },
    [Symbol.asyncDispose]: () => client.close(),
  };
  SOCKET_CONTEXTS.set(client, { connection, clock, namespace, firstReads });
  return client;
}

/** The same as `{ token }`, for the option `auth`. */
export function bearer(token: TokenFunction): TokenAuth {
  return { token };
}

/** Falls back to server-sent events if WebSockets are blocked: `createWatchClient({ fallback: eventStreams })`. */
export function eventStreams(logger: Logger): Sockets {
  return new SseFallback({
    transport: createBrowserTransport(),
    clock: browserClock,
    onRefused: (endpoint, cause) =>
      logger.warn(`Muster: ${endpoint} refuses WebSockets (${cause}). ${STREAM_LIMIT}`),
  });
}

/** Watches keys, like `watch` of the full client. */
export function watch<T = string>(
  client: WatchClient,
  selector: WatchSelector,
  options: WatchOptions<T> = {},
): Watch<T> {
  return new KvWatch(selector, options, getContext(client));
}

/** Returns a live view of a service, like `services.discover` of the full client. */
export function discover(
  client: WatchClient,
  name: string,
  filter: DiscoverOptions = {},
): Promise<ServiceView> {
  const context = getContext(client);
  return context.firstReads.guard(discoverOver(name, filter, context));
}

/** Reads a key, or resolves with `null` if it does not exist. There is no deadline other than `signal`. */
export async function get<T = string>(
  client: WatchClient,
  key: string,
  options: Pick<WatchOptions<T>, 'codec' | 'signal'> = {},
): Promise<Entry<T> | null> {
  checkOptions('get', options, { codec: 1, signal: 1 });
  const begun = watch(client, { key }, options);
  await begun.ready;
  for await (const { changes } of begun.batches()) {
    const [first] = changes;
    if (first?.type === 'invalid') throw first.error;
    return first?.type === 'put' ? first.entry : null;
  }
  throw closedError('the client');
}
