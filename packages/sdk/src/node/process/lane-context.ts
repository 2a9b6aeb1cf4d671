/** Carries the lane of a request that a registered server is handling to the calls that it makes for it. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { isUndiciTraced, readLane, readTraceContext, replaceLane, type TraceContext } from '@muster/calls';
import type { TextMapPropagator } from '@opentelemetry/api';
import { OPEN_TELEMETRY } from './private-names.ts';

type Emitter = { emit(event: string | symbol, ...values: unknown[]): boolean };
/** Returns a request's lane until its response ends. A connection that the request opens keeps the context for longer. */
type GetLane = {
  (): string | undefined;
  /** The trace in which the request has arrived. */
  readonly trace: TraceContext | undefined;
};
type Shared = {
  storage?: AsyncLocalStorage<GetLane | undefined>;
  propagation?: TextMapPropagator;
  /** The servers that `followTracedServers` has changed. */
  tracedServers?: WeakSet<Emitter>;
};

const LANE_KEY = Symbol.for('muster.lane');
/** Copies of the SDK share this, because one may register the server and another make the calls. */
const shared = globalThis as { [key: symbol]: Shared };
/** The storage is created at the first request in a lane, so that lanes cost other processes nothing. */
const context = (shared[LANE_KEY] ??= {});

/** Returns the lane of the request that is being handled, if it has one. */
export const getCurrentLane = (): string | undefined => context.storage?.getStore()?.();

/** Returns the trace of the request that is being handled, if that request is in a lane. */
export const getIncomingTrace = (): TraceContext | undefined =>
  getCurrentLane() ? context.storage?.getStore()?.trace : undefined;

/** Runs work that outlives the request that happens to start it. */
export const runOutsideLanes = <T>(run: () => T): T =>
  context.storage ? context.storage.run(undefined, run) : run();

/** Runs a server's listeners for a request. The last of its `streams` carries the response. */
export function runInLane<T>(headers: IncomingHttpHeaders, streams: readonly unknown[], handle: () => T): T {
  const getHeader = (name: string) => headers[name]?.toString();
  let lane = readLane(getHeader);
  let getLane: GetLane | undefined;
  if (lane) {
    context.storage ??= new AsyncLocalStorage();
    wrapPropagator();
    const response = (streams.at(-1) as ServerResponse).once('close', () => (lane = undefined));
    // HTTP/2 ends the stream of a HEAD request before the response is sent.
    const hasEnded = () => response.writableEnded && response.headersSent !== false;
    getLane = Object.assign(() => (hasEnded() ? undefined : lane), { trace: readTraceContext(getHeader) });
  }
  if (!context.storage) return handle();
  context.storage.run(getLane, () => streams.forEach(bindToLane));
  return context.storage.run(getLane, handle);
}

/**
 * Elastic APM and New Relic pass a lane on, but add it to a request of undici only after the instance was chosen. So under such a
 * tracer, a server that is not registered here carries lanes too. OpenTelemetry tells the lane in time, and needs none of this.
 */
export function followTracedServers(): void {
  if (context.tracedServers) return;
  const servers = new WeakSet<Emitter>();
  context.tracedServers = servers;

  subscribe('http.server.request.start', (message) => {
    const { server, request } = message as { server: Emitter; request: IncomingMessage };
    if (!isUndiciTraced() || shared[OPEN_TELEMETRY]?.propagation || servers.has(server)) return;
    if (!readLane((name) => request.headers[name]?.toString())) return;

    servers.add(server);
    const { emit } = server;
    server.emit = (event, ...values) => {
      const pass = () => emit.call(server, event, ...values);
      return event === 'request' ? runInLane((values[0] as IncomingMessage).headers, values, pass) : pass();
    };
  });
}

/** OpenTelemetry's context has its own copy of the lane. This keeps all instrumentations from sending it after the response. */
function wrapPropagator(): void {
  const registered = shared[OPEN_TELEMETRY];
  if (!registered?.propagation || registered.propagation === context.propagation) return;
  const inner = registered.propagation;
  registered.propagation = context.propagation = {
    fields: () => inner.fields(),
    extract: (...how) =>
      inner.extract(...how).setValue(LANE_KEY, getCurrentLane() && context.storage?.getStore()),
    inject(traceContext, carrier, setter) {
      const getLane = traceContext.getValue(LANE_KEY) as GetLane | undefined;
      const set = (to: unknown, name: string, value: string) => {
        const kept = value.includes('muster-lane') ? replaceLane(value, '').join() : value;
        if (kept) setter.set(to, name, kept);
      };
      inner.inject(traceContext, carrier, getLane && !getLane() ? { set } : setter);
    },
  };
}

/** Makes the listeners of a request run in the current lane. Its events come from a connection, which requests of other lanes share. */
export function bindToLane(value: unknown): void {
  const { storage } = context;
  const emitter = value as Emitter | undefined;
  if (!storage || typeof emitter?.emit !== 'function') return;
  const emit = emitter.emit.bind(emitter);
  const getLane = storage.getStore();
  emitter.emit = (event, ...values) => {
    if (event === 'response') storage.run(getLane, bindToLane, values[0]);
    return storage.run(getLane, emit, event, ...values);
  };
}
