import { type Chance, type Clock, withDefaultHost } from '@muster/base';
import { describeCleartext, isCleartext } from '@muster/contract';
import { type AuthApi, createAuth } from './auth.ts';
import type { LiveConfig } from './config/live-config.ts';
import { followInPage } from './config/page-config.ts';
import type { Duration } from './core/duration.ts';
import { closedError, MusterError } from './core/errors.ts';
import { type ConnectionStatus, type Logger, type Off, SILENT_LOGGER } from './core/events.ts';
import { FirstReads } from './core/first-reads.ts';
import { SOCKET_SHARE_MAX } from './core/limits.ts';
import { checkEvent, checkOptions, checkWatchable } from './core/options.ts';
import type { StandardSchema } from './kv/codec.ts';
import { createKv, type Kv } from './kv/kv.ts';
import { KeepAliveManager } from './leases/keep-alive.ts';
import { createLeases, type Leases } from './leases/leases.ts';
import { renewOverSocket } from './leases/socket-renewal.ts';
import { createServices, type InternalServices, type Services } from './services/services.ts';
import { Connection } from './transport/connection.ts';
import { diagnose, type Explain, PASS_UPGRADES } from './transport/diagnosis.ts';
import { type DynamicEndpoints, Endpoints, splitEndpoints } from './transport/endpoints.ts';
import { type Auth, Login } from './transport/login.ts';
import { RestClient } from './transport/rest-client.ts';
import { CONSOLE, SlowCallWarnings } from './transport/slow-call-warnings.ts';
import { SseFallback } from './transport/sse-fallback.ts';
import { createTokens, type Tokens } from './transport/tokens.ts';
import type { Transport } from './transport/transport.ts';
import { type ClusterView, LiveClusterView } from './watch/cluster-view.ts';
import { KvWatch, type Watch, type WatchOptions, type WatchSelector } from './watch/kv-watch.ts';
import { SOCKET_CONTEXTS } from './watch/socket-context.ts';
import type { KeyMapClass } from './watch/watch-session.ts';

export type ConnectOptions = {
  /**
   * The members, such as `http://10.0.0.1:2379` or `10.0.0.1:2379`, as an array or separated by commas. One is enough,
   * but list them all for failover. In Node the default is `MUSTER_ENDPOINTS`, then the project's `musterd`, then port
   * 2379 of this machine. In a browser it is the page's origin.
   */
  readonly endpoints?: string | readonly string[];
  /** The namespace of services and configurations. Default: `default`. */
  readonly namespace?: string;
  /**
   * Credentials for a server that has authentication enabled. In Node, if `endpoints` is omitted too, they default to
   * `MUSTER_USER` and `MUSTER_PASSWORD`.
   */
  readonly auth?: Auth;
  /**
   * Permits a password or a token for `http` endpoints on other hosts, for which `connect` otherwise throws `BAD_REQUEST`. Default: false,
   * or in Node MUSTER_ALLOW_CLEARTEXT_PASSWORD.
   */
  readonly allowCleartextPassword?: boolean;
  /**
   * Receives the client's log. By default only important warnings, such as a wait of more than three seconds, go to
   * `console.warn`.
   */
  readonly logger?: Logger;
  /** The name of this client in observer lists and drain reports. In Node it defaults to the program, host and process id. */
  readonly clientName?: string;
  /**
   * The default `timeout` of calls to the registry, such as `kv.get` and `leases.grant`, including their retries. It does
   * not limit requests to instances, nor `register`, `discover`, watches and locks. Default: 10 s.
   */
  readonly timeout?: Duration;
};

/** `own` lists the platform's extra options. Browsers accept and ignore `tls`, so that a page can share code with Node. */
export function checkConnectOptions(options: ConnectOptions, own: Readonly<Record<string, 1>> = {}): void {
  const names = { endpoints: 1, namespace: 1, auth: 1, tls: 1, logger: 1, clientName: 1, timeout: 1, ...own };
  checkOptions<object>('connect', options, { ...names, allowCleartextPassword: 1 });
  if (options.auth) checkOptions<object>('auth', options.auth, { name: 1, password: 1, token: 1 });
}

/** A client of a Muster cluster. It connects on first use. */
export interface Client extends AsyncDisposable {
  /** Creates tokens that limit what a page may read. */
  readonly auth: AuthApi;
  /** Reads and writes keys. */
  readonly kv: Kv;
  /** Grants leases, whose keys are deleted when the lease ends. */
  readonly leases: Leases;
  /** Registers instances, and finds those of other services. */
  readonly services: Services;
  /**
   * Watches a key, a prefix or a range for changes.
   *
   * @example
   * for await (const change of muster.watch({ prefix: 'flags/' })) console.log(change);
   */
  watch<T = string>(selector: WatchSelector, options?: WatchOptions<T>): Watch<T>;
  /**
   * Follows a configuration with its layers in the client's namespace. Of several names, the later one wins. `schema` is any
   * Standard Schema (zod, valibot, arktype), and in Node a change that it refuses is stopped before any program takes it.
   * Rejects with `INVALID_CONFIG` if there is no valid value.
   *
   * @example
   * const shop = await muster.config(['shared', 'shop'], z.object({ currency: z.string() }));
   */
  config<T = unknown>(names: string | readonly string[], schema?: StandardSchema<T>): Promise<LiveConfig<T>>;
  /** Returns a live view of the members and the leader. */
  cluster(): ClusterView;
  /** Returns the state of the socket that watches and views share. */
  status(): ConnectionStatus;
  /** Calls `listener` whenever `status()` changes, until the returned function is called. */
  on(event: 'status', listener: (status: ConnectionStatus) => void): Off;
  /** Deregisters this client's instances, then ends its watches, calls and connections. */
  close(): Promise<void>;
}

/** The client with the hooks that a platform needs to extend it. */
export interface InternalClient extends Client {
  readonly services: InternalServices;
}

/** What a client needs from its runtime. */
type Platform = {
  readonly clock: Clock;
  readonly prng: Chance;
  /** Returns an unpredictable positive integer below 2^63. */
  readonly randomId: () => bigint;
  readonly transport: Transport;
  /** Supplies endpoints if the application gives none. */
  readonly defaultEndpoints: () => string;
  /** With this class, `defaultEndpoints` is called again when they fail. A page's origin does not change. */
  readonly dynamicEndpoints?: typeof DynamicEndpoints;
  readonly explain: Explain;
  /** A sentence for warnings, if event streams can take all of the platform's connections. */
  readonly streamLimit?: string;
  readonly keyMap?: KeyMapClass;
  /** Reorders the endpoints, so that clients spread over the members. Without it, the first endpoint is preferred. */
  readonly shuffle?: (urls: string[]) => string[];
  /** Lets the platform pause and wake the connection. The returned function runs on close. */
  readonly supervise?: (connection: Connection) => Off;
};

/** Returns the client, with the parts that a platform builds on. `watchOnAnySocket` leaves room for the application's watches. */
export function createClient(options: ConnectOptions, platform: Platform) {
  const { clock, prng, transport } = platform;
  const logger = options.logger ?? SILENT_LOGGER;
  const { namespace } = options;
  const channels = createChannels(options, platform);
  const { restClient, connection, slowCalls } = channels;
  warnOfDisconnects(connection, slowCalls);
  const keepAlive = new KeepAliveManager({ ...channels, clock, prng, logger });
  const closers = new Set<() => Promise<void>>();
  const unsupervise = platform.supervise?.(connection);
  const shared = {
    ...platform,
    ...channels,
    keepAlive,
    logger,
    warnings: options.logger,
    namespace,
    closers,
  };
  let closing: Promise<void> | undefined;
  const close = async () => {
    slowCalls.close();
    channels.firstReads.close();
    await Promise.all([...closers].map((end) => end()));
    unsupervise?.();
    keepAlive.close();
    channels.close();
    await transport.close();
  };
  const open = () => {
    if (closing) throw closedError('the client');
  };
  const watch = <T>(
    selector: WatchSelector,
    watchOptions: WatchOptions<T> = {},
    over = connection,
  ): Watch<T> => {
    open();
    checkWatchable(selector);
    const begun = new KvWatch(selector, watchOptions, { ...shared, connection: over });
    slowCalls.track(`watch(${JSON.stringify(selector)})`, begun.ready);
    return begun;
  };
  const client: InternalClient = {
    auth: createAuth(restClient),
    kv: createKv(restClient),
    leases: createLeases(shared),
    services: createServices(shared),
    watch: (selector, watchOptions) => watch(selector, watchOptions),
    config: (names, schema) => channels.firstReads.guard(followInPage(shared, names, schema)),
    cluster: () => {
      open();
      const view = new LiveClusterView(connection);
      slowCalls.track('cluster()', view.answered);
      return view;
    },
    status: () => connection.status,
    on: (event, listener) => {
      checkEvent('a client', event, 'status');
      return connection.onStatus(listener);
    },
    close: () => (closing ??= close()),
    [Symbol.asyncDispose]: () => client.close(),
  };
  SOCKET_CONTEXTS.set(client, shared);
  const watchOnAnySocket: Client['watch'] = (selector, how) =>
    watch(selector, how, channels.pickConnection());
  return { client, restClient, watchOnAnySocket };
}

const CLEARTEXT_SETTINGS = 'allowCleartextPassword (in a command, --allow-cleartext-password)';

/** Creates the ways to reach the registry: HTTP calls, logins and the shared socket, with warnings if they stall. */
function createChannels(options: ConnectOptions, platform: Platform) {
  const { clock, prng, transport } = platform;
  const { namespace, auth } = options;
  const logger = options.logger ?? SILENT_LOGGER;
  const warnings = options.logger ?? CONSOLE;
  const headers: Record<string, string> = namespace === undefined ? {} : { 'x-namespace': namespace };
  const { endpoints: named } = options;
  const found = () =>
    splitEndpoints(named ?? platform.defaultEndpoints()).map((url) => withDefaultHost(String(url).trim()));
  const urls = platform.shuffle?.([...found()]) ?? found();
  const Chosen = (named === undefined && platform.dynamicEndpoints) || Endpoints;
  const endpoints: Endpoints = new Chosen(urls, clock, prng, found);
  const exposed = auth && endpoints.urls.find(isCleartext);
  if (exposed && options.allowCleartextPassword !== true)
    throw new MusterError('BAD_REQUEST', describeCleartext(exposed, CLEARTEXT_SETTINGS));
  const restOptions = { endpoints, transport, clock, prng, headers };
  const loginClient = new RestClient(restOptions);
  const login: Tokens | undefined =
    auth &&
    ('token' in auth ? createTokens(auth, { clock, prng, logger: warnings }) : new Login(auth, loginClient));
  const firstReads = new FirstReads();
  const restClient = new RestClient({ ...restOptions, login, firstReads, timeout: options.timeout });
  const clientName = options.clientName ?? 'muster-sdk';
  const sockets = new SseFallback({
    transport,
    clock,
    onRefused: (endpoint, cause) => {
      const text = `Muster: ${endpoint} refuses WebSockets (${cause}): watches use event streams instead.`;
      const sentences = [text, platform.streamLimit, `${PASS_UPGRADES}.`];
      warnings.warn(sentences.filter(Boolean).join(' '), { endpoint });
    },
  });
  const { admit } = transport;
  const open = () => new Connection({ ...restOptions, transport: sockets, admit, logger, clientName, login });
  const connection = open();
  const connections = [connection];
  /** A member limits the subscriptions of a socket, so the SDK's own watches spread over further ones. */
  const pickConnection = (): Connection => {
    if (connections.every(({ size }) => size >= SOCKET_SHARE_MAX)) connections.push(open());
    return connections.find(({ size }) => size < SOCKET_SHARE_MAX) as Connection;
  };
  const slowCalls = createSlowCallWarnings(connection, endpoints, sockets, warnings, platform);
  const route = renewOverSocket(connection, endpoints, clock);
  const close = () => {
    for (const channel of [...connections, restClient, loginClient]) channel.close();
    login?.close?.();
  };
  return { restClient, connection, pickConnection, route, slowCalls, firstReads, close };
}

function createSlowCallWarnings(
  connection: Connection,
  endpoints: Endpoints,
  sockets: SseFallback,
  logger: Logger,
  platform: Platform,
): SlowCallWarnings {
  const { clock, transport } = platform;
  return new SlowCallWarnings({
    clock,
    logger,
    diagnose: async (error) => {
      const { lastFailure, status } = connection;
      const current = 'endpoint' in status ? status.endpoint : undefined;
      const endpoint = lastFailure?.endpoint ?? current ?? error?.endpoint ?? endpoints.pick();
      if (status.state === 'paused') {
        const cause = 'is not contacted while the page is hidden';
        return { endpoint, cause, remedy: 'Show the page to resume.' };
      }
      if (connection.isQueued && !lastFailure?.unreachable)
        return {
          endpoint,
          cause: 'is contacted by other clients of this process first',
          remedy: 'Share one client.',
        };
      const streamLimit = sockets.refusing.has(endpoint) ? platform.streamLimit : undefined;
      const symptoms = { endpoint, lastFailure, error, streamLimit };
      return { endpoint, ...(await diagnose(symptoms, transport, clock, platform.explain)) };
    },
  });
}

/** Watches reconnect by themselves. If that takes long, this logs the same warning as for a waiting call. */
function warnOfDisconnects(connection: Connection, slowCalls: SlowCallWarnings): void {
  let wasOpen = false;
  let lost: PromiseWithResolvers<void> | undefined;
  connection.onStatus(({ state }) => {
    if (state === 'open') lost?.resolve();
    else if (state === 'connecting' || state === 'backoff') {
      if (!wasOpen || lost) return;
      lost = Promise.withResolvers();
      slowCalls.track('the socket of watches and views', lost.promise);
      return;
    } else if (state !== 'draining') lost?.reject(closedError('the socket'));
    lost = undefined;
    wasOpen = state === 'open' || state === 'draining';
  });
}
