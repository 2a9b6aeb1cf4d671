import type { Socket as NetSocket } from 'node:net';
import type { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import type { SecureContextOptions } from 'node:tls';
import { isDeepStrictEqual, types } from 'node:util';
import { abortedWhen, Limiter } from '@muster/admission';
import { trustListed, withoutBrackets } from '@muster/base';
import { Agent, buildConnector, Client, type Dispatcher } from '@muster/calls/undici';
import type { WebSocket } from '@muster/calls/undici-web';
import { KvError, WATCH_PROTOCOL } from '@muster/contract';
import { sharedLookup } from '@muster/probes';
import { RESPONSE_BYTES_MAX, SOCKET_OPEN_TIMEOUT_MS } from '../../core/limits.ts';
import {
  CLOSE_LOST,
  type HttpRequest,
  type HttpResponse,
  type HttpStream,
  type RequestHeaders,
  type Socket,
  type SocketHandlers,
  type Transport,
  TransportError,
} from '../../transport/transport.ts';
import { adaptWebSocket } from '../../transport/websocket.ts';
import { trackSocket } from '../process/background-handles.ts';
import type { Tls } from '../process/environment.ts';
import { nodeClock } from '../process/node-clock.ts';
import { detached, onlyInActiveTrace, suppressedAtStart } from '../process/trace-context.ts';

/** The error code for a port that another project's registry has taken. */
export const OTHER_PROJECT = 'OTHER_PROJECT';

/** Failures after which the server cannot have seen the request. */
const NOT_SENT: ReadonlySet<string> = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'EADDRNOTAVAIL',
  'UND_ERR_CONNECT_TIMEOUT',
  OTHER_PROJECT,
]);

/** These codes mean that the server's certificate was rejected, so no request was sent. */
const NOT_TRUSTED = /^(CERT_|DEPTH_ZERO_|SELF_SIGNED_|UNABLE_TO_|ERR_TLS_CERT_)/;

/** The size of the connection pool for each member. */
const CONNECTIONS_PER_ENDPOINT = 16;
/** An idle connection is closed after this long. It outlasts the time between renewals over HTTP at the default ttl. */
const IDLE_MS = 10_000;

/**
 * The clients of one process open so many sockets at a time. With more TLS handshakes, its event loop would become so slow
 * that all of them time out. Attempts at a member that hangs stop counting after `holdMs`.
 */
export const SOCKET_ATTEMPTS = { concurrency: 64, holdMs: 2_000 } as const;
const socketAttempts = new Limiter(SOCKET_ATTEMPTS, nodeClock);

/** Called before each connection. It returns a reason if the port must not be used. */
type Refusal = (port: string) => string | undefined;

/** Creates a transport. `tls` may be a function, which is asked before each connection. */
export type CreateTransport = (tls?: Tls | (() => Tls), refusal?: Refusal) => Transport;

/** Works like undici's connectors, which also return the socket that they are connecting. */
type Connector = (...args: Parameters<buildConnector.connector>) => NetSocket | undefined;

/** A command that speaks plain HTTP should not load Node's TLS. */
const createSecureContext = (tls: Tls) =>
  process.getBuiltinModule('node:tls').createSecureContext(tls as SecureContextOptions);

/** Asks for the TLS settings before each connection. A change also drops the TLS sessions, which stand for the old certificates. */
function createConnector(current: () => Tls, refusal: Refusal, timeout: number): Connector {
  let built: { readonly tls: Tls; readonly isSecure: boolean; readonly dial: Connector } | undefined;
  return (to, callback) => {
    const text = refusal(to.port);
    if (text !== undefined)
      return void queueMicrotask(() =>
        callback(Object.assign(new Error(text), { code: OTHER_PROJECT }), null),
      );
    const tls = trustListed({ ...current() });
    const isSecure = to.protocol === 'https:';
    if (!built || (isSecure && !built.isSecure) || !isDeepStrictEqual(tls, built.tls)) {
      // Node would build a context for each attempt, which costs five times as much as one that is refused.
      const secureContext = isSecure ? createSecureContext(tls) : undefined;
      const options = { ...tls, secureContext, lookup: sharedLookup, timeout, allowH2: false };
      built = { tls, isSecure, dial: buildConnector(options as buildConnector.BuildOptions) as Connector };
    }
    return built.dial(to, callback);
  };
}

/** Makes connections for watches, which do not keep a process alive that was told to stop. */
const inBackground =
  (connect: Connector): Connector =>
  (to, callback) => {
    const socket = connect(to, callback);
    if (socket) trackSocket(socket);
    return socket;
  };

/**
 * Creates a transport over undici. It has its own agent, so the application's global dispatcher does not affect it. `getWebSocket` is
 * called for each socket, so that a command can do without loading that class.
 */
export function createUndiciTransport(
  getWebSocket: () => typeof WebSocket,
  tls: Tls | (() => Tls) = {},
  refusal: Refusal = () => undefined,
): Transport {
  const currentTls = typeof tls === 'function' ? tls : () => tls;
  const connect = createConnector(currentTls, refusal, SOCKET_OPEN_TIMEOUT_MS);
  // `SocketSession` enforces the deadline.
  const connectSocket = inBackground(createConnector(currentTls, refusal, 0));
  const pooled = {
    connect,
    allowH2: false,
    connections: CONNECTIONS_PER_ENDPOINT,
    keepAliveMaxTimeout: IDLE_MS,
    maxResponseSize: RESPONSE_BYTES_MAX,
    // `RestClient` enforces the deadlines.
    headersTimeout: 0,
    bodyTimeout: 0,
  };
  const agent = new Agent(pooled);
  /** Behind a load balancer, one frozen member can hold every connection of the first pool. */
  const urgent = new Agent(pooled);
  const sendOrdinary = queued(agent);
  const sendUrgent = queued(urgent);
  /** Event streams stay open indefinitely, so they must not occupy the pool. */
  let streams: Agent | undefined;
  return {
    request: (what) => (what.urgent ? sendUrgent : sendOrdinary)(what),
    stream: (what) => {
      streams ??= new Agent({ connect: inBackground(connect), headersTimeout: 0, bodyTimeout: 0 });
      return stream(streams, what);
    },
    openSocket: (url, headers, handlers) => {
      const to = new URL(url.replace(/^ws/, 'http'));
      const open = (over: Dispatcher) => openSocket(getWebSocket(), over, url, headers, handlers);
      const hasIdleConnection = (agent.stats[to.origin] as { free?: number } | undefined)?.free;
      return hasIdleConnection ? open(agent) : connectFirst(connectSocket, to, handlers, open);
    },
    admit: (open) => void socketAttempts.run(undefined, () => new Promise<void>(open), {}),
    close: async () => void (await Promise.all([agent.destroy(), urgent.destroy(), streams?.destroy()])),
  };
}

/**
 * Holds requests back until the pool has a connection for them. undici's own queue would keep an aborted request, and
 * close a connection to get rid of it. A request waits here only as long as its call lasts.
 */
function queued(agent: Agent): Transport['request'] {
  const queues = new Map<string, Limiter>();
  return (what) => {
    const { url, signal } = what;
    const origin = url.split('/', 3).join('/');
    const queue = queues.get(origin) ?? new Limiter({ concurrency: CONNECTIONS_PER_ENDPOINT }, nodeClock);
    queues.set(origin, queue);
    const caller = abortedWhen({ connection: agent }, () => signal.aborted);
    if (signal.aborted) return Promise.reject(signal.reason);
    // Renewals and the client's other chores run outside any trace, and must not start one each.
    const inTrace = onlyInActiveTrace();
    return queue
      .run(caller, () => inTrace(() => send(agent, what)), {})
      .catch((error) => Promise.reject(error instanceof KvError ? signal.reason : error));
  };
}

/** Resolves when the head of the response has arrived. */
async function startRequest(dispatcher: Agent, { url, method, headers, body, signal }: HttpRequest) {
  const { origin, pathname, search } = new URL(url);
  const path = pathname + search;
  const response = await dispatcher.request({ origin, path, method, headers, body: body ?? null, signal });
  const header = (name: string) => {
    const value = response.headers[name];
    return Array.isArray(value) ? value.join(', ') : value;
  };
  return { status: response.statusCode, header, body: response.body };
}

async function stream(agent: Agent, what: HttpRequest): Promise<HttpStream> {
  const { status, header, body } = await suppressedAtStart(() => startRequest(agent, what));
  const pieces = body[Symbol.asyncIterator]();
  return { status, header, read: async () => (await pieces.next()).value };
}

async function send(agent: Agent, what: HttpRequest): Promise<HttpResponse> {
  try {
    const { status, header, body } = await startRequest(agent, what);
    const bytes = await body.bytes();
    // undici frees the connection only then, and would open another for a request or socket that follows at once.
    await setImmediate();
    return { status, header, body: bytes };
  } catch (error) {
    throw toTransportError(error);
  }
}

const toTransportError = (error: unknown): TransportError =>
  Object.assign(new TransportError(describe(error), !notSent(error), error), { code: getErrorCode(error) });

/**
 * Opens a WebSocket only once there is a connection. undici would go on connecting after the socket is closed, and a
 * WebSocket that is refused costs several times as much as the connection alone.
 */
function connectFirst(
  connect: Connector,
  { origin, host, hostname, protocol, port }: URL,
  handlers: SocketHandlers,
  open: (over: Dispatcher) => Socket,
): Socket {
  let socket: Socket | undefined;
  let isClosed = false;
  const to = { host, hostname: withoutBrackets(hostname), protocol, port };
  const onConnected: buildConnector.Callback = (error, made) => {
    if (isClosed) return;
    if (error) return handlers.onClose(CLOSE_LOST, describe(error), toTransportError(error));
    // The member may hang up before undici listens.
    made.on('error', () => {});
    const handOver: buildConnector.connector = (_, done) =>
      queueMicrotask(() => (made.destroyed ? done(new Error('hung up'), null) : done(null, made)));
    socket = open(new Client(origin, { connect: handOver }));
  };
  let connection: NetSocket | undefined;
  try {
    connection = suppressedAtStart(() => connect(to, (...result) => detached(() => onConnected(...result))));
  } catch (error) {
    // A key that does not fit its certificate, for example.
    queueMicrotask(() => onConnected(error as Error, null));
  }
  return {
    get isConnecting() {
      return !socket;
    },
    send: (text) => socket?.send(text),
    close(code, reason) {
      isClosed = true;
      if (socket) socket.close(code, reason);
      else connection?.destroy();
    },
  };
}

/** The frames that are sent in one iteration of the event loop leave in one write. */
function openSocket(
  UndiciWebSocket: typeof WebSocket,
  over: Dispatcher,
  url: string,
  headers: RequestHeaders,
  handlers: SocketHandlers,
): Socket {
  let connection: Duplex | undefined;
  const dispatch: Dispatcher['dispatch'] = (options, handler) => {
    const { onRequestUpgrade } = handler;
    handler.onRequestUpgrade = (controller, status, names, upgraded) => {
      trackSocket(upgraded);
      connection = upgraded;
      onRequestUpgrade?.call(handler, controller, status, names, upgraded);
    };
    return suppressedAtStart(() => over.dispatch(options, handler));
  };
  const dispatcher = { dispatch } as Dispatcher;
  const socket = new UndiciWebSocket(url, { protocols: WATCH_PROTOCOL, dispatcher, headers });
  let failure = '';
  socket.addEventListener('error', (event) => {
    failure = describe(event.error ?? event.message);
  });
  const { send, close } = adaptWebSocket(socket as unknown as globalThis.WebSocket, {
    // The socket may have taken over a connection that was opened in a request's trace.
    onOpen: () => detached(() => handlers.onOpen()),
    onMessage: (text) => detached(() => handlers.onMessage(text)),
    onClose: (code, reason) => detached(() => handlers.onClose(code, reason || failure)),
  });
  const uncork = () => connection?.uncork();
  return {
    send(text) {
      if (connection?.writableCorked === 0) {
        connection.cork();
        nodeClock.defer(uncork);
      }
      send(text);
    },
    close(code, reason) {
      close(code, reason);
      uncork();
    },
  };
}

/** `instanceof` misses Node's own errors in a `vm` context, such as Jest's. */
const isError = (value: unknown): value is Error => value instanceof Error || types.isNativeError(value);
const errorsIn = (error: unknown): unknown[] =>
  isError(error) && error.name === 'AggregateError' ? (error as AggregateError).errors : [];

function notSent(error: unknown): boolean {
  const code = (error as { code?: unknown } | undefined)?.code;
  if (typeof code === 'string') return NOT_SENT.has(code) || NOT_TRUSTED.test(code);
  const inner = errorsIn(error);
  return inner.length > 0 && inner.every(notSent);
}

function describe(error: unknown): string {
  if (isError(error) && error.message === '') return errorsIn(error).map(describe).join('; ');
  if (isError(error)) return error.cause ? `${error.message} (${describe(error.cause)})` : error.message;
  return String(error ?? '');
}

/** Returns the system's error code, such as `ECONNREFUSED`. */
export function getErrorCode(error: unknown): string | undefined {
  if (!isError(error)) return undefined;
  const { code } = error as { code?: unknown };
  if (typeof code === 'string') return code;
  // An `AggregateError` means that every address of the host failed.
  return getErrorCode(errorsIn(error)[0] ?? error.cause);
}
