/** The span of a call by name. It follows https://opentelemetry.io/docs/specs/semconv/http/http-spans/. */
import type { CallSpan, ServiceCall } from '@muster/calls';
import { hostAndPort } from '@muster/contract';
import type { KnownInstance } from '@muster/services';
import type { Attributes, Span, SpanKind, SpanStatusCode, Tracer } from '@opentelemetry/api';
import { SPAN_KEY } from '../../process/private-names.ts';
import {
  activeContext,
  openTelemetry,
  suppressedAtStart,
  type TraceHeaders,
  toTraceHeaders,
} from '../../process/trace-context.ts';
import type { Integration } from '../integration.ts';

const CLIENT: SpanKind.CLIENT = 2;
const ERROR: SpanStatusCode.ERROR = 2;
/** Other methods are recorded as `_OTHER`, which keeps the number of span names bounded. */
const KNOWN_METHOD = /^(CONNECT|DELETE|GET|HEAD|OPTIONS|PATCH|POST|PUT|QUERY|TRACE)$/;

/** Gives each call a span, if the application has registered a tracer provider. */
export const tracing: Integration = {
  onCall(service, call) {
    const tracer = openTelemetry()?.trace?.getTracer('@muster/sdk');
    if (tracer) call.span = new OpenTelemetrySpan(tracer, service, call);
  },
};

class OpenTelemetrySpan implements CallSpan {
  readonly suppress = suppressedAtStart;
  readonly headers: TraceHeaders;
  /** This is absent if the trace is not sampled, and after the end. */
  #span: Span | undefined;
  #attempts = 0;

  constructor(tracer: Tracer, service: string, { method, scheme, path }: ServiceCall) {
    const isKnown = KNOWN_METHOD.test(method);
    const attributes = {
      'http.request.method': isKnown ? method : '_OTHER',
      ...(!isKnown && { 'http.request.method_original': method }),
      // The query is left out, because it may hold secrets.
      'url.full': `${scheme}://${service}.muster${String(path).split('?', 1)[0]}`,
      'server.address': `${service}.muster`,
      'server.port': scheme === 'https' ? 443 : 80,
      'service.peer.name': service,
    };
    const parent = activeContext();
    const span = tracer.startSpan(
      `${isKnown ? method : 'HTTP'} ${service}`,
      { kind: CLIENT, attributes },
      parent,
    );
    this.headers = toTraceHeaders(parent.setValue(SPAN_KEY, span));
    this.#span = span.isRecording() ? span : undefined;
  }

  tried(instance: KnownInstance): void {
    if (this.#attempts > 0) this.#span?.setAttribute('http.request.resend_count', this.#attempts);
    this.#attempts++;
    this.goesTo(instance);
  }

  goesTo(instance: KnownInstance): void {
    this.#span?.setAttributes(toAttributes(instance));
  }

  attemptFailed(instance: KnownInstance, error: unknown): void {
    this.#span?.addEvent('muster.attempt.failed', {
      ...toAttributes(instance),
      'error.type': getErrorType(error),
    });
  }

  answered(status: number): void {
    this.#span?.setAttribute('http.response.status_code', status);
    if (status >= 400) this.#span?.setAttribute('error.type', String(status)).setStatus({ code: ERROR });
  }

  end(error?: unknown): void {
    const span = this.#span;
    this.#span = undefined;
    if (error) {
      const { message = '' } = error as Partial<Error>;
      span?.setAttribute('error.type', getErrorType(error)).setStatus({ code: ERROR, message });
    }
    span?.end();
  }
}

function toAttributes({ id, url }: KnownInstance): Attributes {
  const { host, port } = hostAndPort({ url }) ?? {};
  return { 'muster.instance.id': id, 'network.peer.address': host, 'network.peer.port': port };
}

/** Returns a code such as `NO_INSTANCE` or `ECONNREFUSED`, or else a name such as `TimeoutError`. */
function getErrorType(error: unknown): string {
  const { code, name } = (error ?? {}) as { code?: unknown; name?: unknown };
  return typeof code === 'string' ? code : typeof name === 'string' ? name : '_OTHER';
}
