/**
 * Every name of Node or of another library that the SDK touches although it is not documented. Any release may remove one,
 * and the test beside this file then fails.
 */
import type { EventEmitter } from 'node:events';
import type http from 'node:http';
import type { RequestOptions } from 'node:https';

const globals = globalThis as Record<string | symbol, unknown>;

/** `node:http` calls `addRequest` on every agent, although its types omit it. */
export type AgentWithAddRequest = http.Agent & {
  addRequest(request: http.ClientRequest, options: RequestOptions): void;
};

/** Fails a request that has no socket, as Node's agents do. Without an error, it reports the one with which it was destroyed. */
export function failRequest(request: http.ClientRequest, error: Error | undefined): void {
  Reflect.apply(request.onSocket, request, [undefined, error]);
}

/** Edits the head of a request whose `headersSent` is true, but which has no socket yet. */
export function rewriteHead(request: http.ClientRequest, edit: (head: string) => string): void {
  const rendered = request as unknown as { _header: string; outputData: { data: string }[] };
  const before = rendered._header;
  rendered._header = edit(before);
  const queued = rendered.outputData[0];
  if (queued) queued.data = rendered._header + queued.data.slice(before.length);
}

/** Returns the head that a request or a response has sent. `getHeader` does not know the fields that were passed to `writeHead`. */
export const readHead = (message: http.OutgoingMessage): string =>
  (message as { _header?: string })._header ?? '';

/** Libraries such as got look here to tell whether a request that has closed was answered. */
export const setResponse = (request: http.ClientRequest, res: http.IncomingMessage): void =>
  void Object.assign(request, { res });

/** Tells from the options that an agent gets whether the request came through `node:https`. */
export const isFromHttps = (options: RequestOptions): boolean =>
  (options._defaultAgent as { protocol?: string } | undefined)?.protocol === 'https:';

type ServedSocket = {
  parser?: {
    onIncoming(request: http.IncomingMessage & { upgrade?: boolean }, keepsAlive: boolean): number;
  } | null;
  _httpMessage?: unknown;
};

/**
 * Shows `take` each request on a server's connection before Node makes a response for it, and so before any listener or
 * diagnostics channel. If it returns true, Node ignores the request. It does not see upgrades or pipelined requests.
 */
export function interceptRequests(socket: object, take: (request: http.IncomingMessage) => boolean): void {
  const served = socket as ServedSocket;
  const { parser } = served;
  const onIncoming = parser?.onIncoming;
  if (!onIncoming) return;
  parser.onIncoming = (request, keepsAlive) =>
    !request.upgrade && !served._httpMessage && take(request) ? 0 : onIncoming(request, keepsAlive);
}

/** Lists the servers and sockets of this process. */
export const listHandles = (): unknown[] =>
  (process as { _getActiveHandles?(): unknown[] })._getActiveHandles?.() ?? [];

/** A stream with this property answers `stream.isReadable` itself. */
export const IS_READABLE = Symbol.for('nodejs.stream.readable');

/** undici and Node's `fetch` keep the global dispatcher here. */
export const GLOBAL_DISPATCHER = Symbol.for('undici.globalDispatcher.2');

/** All 1.x copies of OpenTelemetry's API share this global, and this key of a context. */
export const OPEN_TELEMETRY = Symbol.for('opentelemetry.js.api.1');
export const SPAN_KEY = Symbol.for('OpenTelemetry Context Key SPAN');
/** The key of `suppressTracing` in `@opentelemetry/core`. Tracers and propagators do nothing while it is set. */
export const SUPPRESS_KEY = Symbol.for('OpenTelemetry SDK Context Key SUPPRESS_TRACING');

const SOCKET_INTERCEPTOR = Symbol.for('socket-interceptor');

/** msw 3 and nock 15 are built on `@mswjs/interceptors`, which keeps its interceptors here from version 0.42 on. */
export function areSocketsMocked(): boolean {
  const registry = globals.__MSW_INTERCEPTORS_REGISTRY as Map<symbol, { readyState: string }> | undefined;
  return registry?.get(SOCKET_INTERCEPTOR)?.readyState === 'ACTIVE';
}

/** `@mswjs/interceptors` 0.41, on which msw 2 and nock 14 are built, sets this global while it replaces agents. */
export const areAgentsMocked = (): boolean => Symbol.for('client-request-interceptor') in globals;

const NEXT_PATCH = Symbol.for('next-patch');

/** Next.js sets this global while its `fetch` is in place, also if another library has wrapped that. */
export const isNextFetch = (): boolean => globals[NEXT_PATCH] === true;

/** Returns the URL at which the server of Next.js listens. */
export const getNextOrigin = (): string => process.env.__NEXT_PRIVATE_ORIGIN ?? '';

/**
 * Many libraries load the package `signal-exit`, whose listeners act only when no others are left. Its versions 3 and 4
 * publish their numbers here, to recognize each other.
 */
export function countSignalExitListeners(): number {
  const third = Reflect.get(process, '__signal_exit_emitter__');
  const fourth = Reflect.get(globalThis, Symbol.for('signal-exit emitter'));
  return (third?.count ?? 0) + (fourth?.count ?? 0);
}

/**
 * Keeps catching `signal` even without a listener, until the returned function is called. Node stops catching a signal in
 * its listener of `removeListener`, which only has a name. Returns `undefined` if there is no such listener.
 */
export function keepCatching(signal: string): (() => void) | undefined {
  const emitter: EventEmitter = process;
  const listeners = emitter.listeners('removeListener') as ((event: string | symbol) => void)[];
  const stop = listeners.find(({ name }) => name === 'stopListeningIfSignal');
  if (!stop) return undefined;
  const stopOthers = (event: string | symbol) => event === signal || stop(event);
  emitter.prependListener('removeListener', stopOthers).off('removeListener', stop);
  return () => void emitter.prependListener('removeListener', stop).off('removeListener', stopOthers);
}
