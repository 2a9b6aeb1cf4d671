/**
 * Reaches OpenTelemetry, and keeps the client's own work out of the application's traces.
 *
 * `@opentelemetry/api` is an optional peer, so only its types are imported: an import of its code would have to be
 * resolved by every bundler and test runner, and would miss a copy that is bundled. All 1.x copies of the API share what
 * an SDK has registered through a global symbol, and name the entries of a context by global symbols too.
 */
import type { Context, ContextManager, TextMapPropagator, TracerProvider } from '@opentelemetry/api';
import { getCurrentLane, runOutsideLanes } from './lane-context.ts';
import { OPEN_TELEMETRY, SPAN_KEY, SUPPRESS_KEY } from './private-names.ts';

type Registered = {
  readonly trace?: TracerProvider;
  readonly context?: ContextManager;
  readonly propagation?: TextMapPropagator;
};

/** The headers that carry a trace to another process, such as `traceparent`, with lowercase names. */
export type TraceHeaders = Readonly<Record<string, string>>;

/** Returns `undefined` unless the application has set up OpenTelemetry, which it may do at any time. */
export const openTelemetry = (): Registered | undefined =>
  (globalThis as { [OPEN_TELEMETRY]?: Registered })[OPEN_TELEMETRY];

const createContext = (values: ReadonlyMap<symbol, unknown>): Context => ({
  getValue: (key) => values.get(key),
  setValue: (key, value) => createContext(new Map(values).set(key, value)),
  deleteValue: (key) => createContext(new Map([...values].filter(([other]) => other !== key))),
});

const ROOT = createContext(new Map());
const SUPPRESSED = ROOT.setValue(SUPPRESS_KEY, true);

export const activeContext = (): Context => openTelemetry()?.context?.active() ?? ROOT;

function within<T>(context: Context, run: () => T): T {
  const manager = openTelemetry()?.context;
  return manager ? manager.with(context, run) : run();
}

/** Runs work that outlives the request that happens to start it, so that it does not join that request's trace or lane. */
export const detached = <T>(run: () => T): T =>
  getCurrentLane() === undefined ? within(ROOT, run) : within(ROOT, () => runOutsideLanes(run));

/** Keeps instrumentations from making spans for `run` and all that it starts. It must not call the application. */
export const suppressed = <T>(run: () => T): T => within(SUPPRESSED, run);

/**
 * Works like `suppressed` until `run` returns, and like `detached` for what it has started. A connection keeps the
 * context in which it was opened and calls the application in it, whose own spans must not be lost.
 */
export function suppressedAtStart<T>(run: () => T): T {
  if (!openTelemetry()) return run();
  let current = SUPPRESSED;
  const context: Context = {
    getValue: (key) => current.getValue(key),
    setValue: (key, value) => current.setValue(key, value),
    deleteValue: (key) => current.deleteValue(key),
  };
  try {
    return within(context, run);
  } finally {
    current = ROOT;
  }
}

/** Returns a function that runs work in the trace that is active now, or without spans if there is none. */
export function onlyInActiveTrace(): <T>(run: () => T) => T {
  const context = activeContext();
  return context.getValue(SPAN_KEY) ? (run) => within(context, run) : suppressedAtStart;
}

/** Returns what the application's propagator writes for a context. */
export function toTraceHeaders(context: Context): TraceHeaders {
  const headers: Record<string, string> = {};
  openTelemetry()?.propagation?.inject(context, headers, {
    set: (_, name, value) => {
      headers[name.toLowerCase()] = value;
    },
  });
  return headers;
}

/** Returns the headers of a trace that is not sampled. With the default sampler, a server records no spans for it. */
export function unsampledHeaders(): TraceHeaders {
  if (!openTelemetry()) return {};
  const traceId = crypto.randomUUID().replaceAll('-', '');
  const spanContext = () => ({ traceId, spanId: traceId.slice(16), traceFlags: 0 });
  return toTraceHeaders(ROOT.setValue(SPAN_KEY, { spanContext }));
}
