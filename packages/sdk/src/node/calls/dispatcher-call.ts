import type { Dispatcher } from 'undici';
import type { Target } from '../../balancer/outlier-detection.ts';
import { suppressedAtStart } from '../tracing/context.ts';
import type { Attempt } from './attempt.ts';
import { Call } from './call.ts';
import { DECODING, type Decoded, type Decoding } from './decompression-errors.ts';
import { fail, forwardingHandler } from './forwarding-handler.ts';
import { ReplayableBody } from './replayable-body.ts';
import { hasIdempotencyKey, headerList } from './request-headers.ts';
import type { CallOptions, Connections, ServicePool } from './service-pool.ts';

/** These methods are idempotent (RFC 9110, 9.2.2). */
const IDEMPOTENT: ReadonlySet<string> = new Set([
  'GET',
  'HEAD',
  'OPTIONS',
  'TRACE',
  'PUT',
  'DELETE',
  'QUERY',
]);

/** A call that `fetch` or another user of undici has dispatched. */
export class DispatcherCall extends Call {
  readonly #options: CallOptions;
  readonly #handler: Dispatcher.DispatchHandler;
  /** The last value names the service and the instance's host. undici copies the list, so attempts can share it. */
  #headers!: string[];
  #body!: ReplayableBody;

  /** The origin is known to begin with `http:` or `https:`, in any case. */
  constructor(options: CallOptions, handler: Dispatcher.DispatchHandler) {
    super(String(options.origin)[4] === ':' ? 'http' : 'https', options.path, options.affinity);
    this.#options = options;
    this.#handler = handler;
  }

  override start(service: ServicePool, target: Target, nowMs: number): void {
    try {
      this.#headers = headerList(this.#options.headers, this.span?.headers);
      this.#body = new ReplayableBody(this.#options.body);
    } catch (error) {
      // The headers are malformed.
      this.fail(error as Error);
      return;
    }
    super.start(service, target, nowMs);
  }

  protected transmit(
    attempt: Attempt,
    { origin, prefix, pool, serviceHeader }: Connections,
    path: string,
  ): void {
    const headers = this.#headers;
    headers[headers.length - 1] = serviceHeader;
    // The copy keeps the shape of the original, because adding a property to a spread object is slow in V8.
    const options = { ...this.#options, origin, path, headers };
    if (options.servername) options.servername = undefined;
    if (options.body) options.body = this.#body.forAttempt() ?? null;
    const handler = forwardingHandler(this.#handler, attempt, prefix);
    if (this.span) dispatchUntraced(pool, options as Dispatcher.DispatchOptions, handler);
    else pool.dispatch(options as Dispatcher.DispatchOptions, handler);
  }

  fail(error: Error): void {
    this.span?.end(error);
    fail(this.#handler, error);
  }

  override settled(): void {
    super.settled();
    this.#body.release();
  }

  get hasBodyFailed(): boolean {
    return this.#body.hasFailed;
  }

  get isBodyWhole(): boolean {
    return this.#body.isWhole;
  }

  protected get method(): string {
    return this.#options.method;
  }

  protected get isIdempotent(): boolean {
    const { idempotent, method } = this.#options;
    return idempotent ?? (IDEMPOTENT.has(method) || hasIdempotencyKey(this.#headers));
  }

  protected get decoding(): Decoding | undefined {
    return (this.#handler as Decoded)[DECODING];
  }
}

/** OpenTelemetry's instrumentation of undici would add a second `traceparent`, which makes both invalid. */
function dispatchUntraced(pool: Connections['pool'], ...request: Parameters<Dispatcher['dispatch']>): void {
  suppressedAtStart(() => pool.dispatch(...request));
}
