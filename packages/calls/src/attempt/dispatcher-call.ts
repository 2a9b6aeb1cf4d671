import type { Off } from '@muster/contract/client';
import type { Dispatcher } from 'undici';
import { logsInConnection } from '../transport/connection-login.ts';
import { type CallHandler, RequestController } from '../transport/handler.ts';
import { copyHeaders, HOST_PARAMETER, parseGrpcTimeoutMs, readHeader } from '../transport/headers.ts';
import { dispatchWithNode, needsNode, type ProxiedRequestOptions } from '../transport/node-request.ts';
import { RelayedBody } from '../transport/relayed-body.ts';
import { ReplayableBody } from '../transport/replayable-body.ts';
import { dispatchOverTcp } from '../transport/tcp-pool.ts';
import type { RequestOutline } from './answered-requests.ts';
import type { Attempt } from './attempt.ts';
import { ServiceCall } from './call.ts';
import { DECODING, type Decoded } from './decompression-errors.ts';
import type { DedicatedConnection } from './dedicated-connection.ts';
import { ForwardingHandler } from './forwarding-handler.ts';
import { HTTPS_DOMAIN } from './trust.ts';
import { isUndiciTraced, LaneTracing } from './undici-tracers.ts';

export type DispatcherCallOptions = ProxiedRequestOptions & {
  /** The call prefers the instance at the other end of this connection. */
  readonly dedicated?: DedicatedConnection | undefined;
  /** Requests with the same key go to the same instance while it is serving. */
  readonly affinity?: string | undefined;
  /** A proxy sets this to replace the instance's own host in `Host`, unless the instance's origin matches `HTTPS_DOMAIN`. */
  readonly virtualHost?: string | undefined;
  /** undici reads this option, although its types omit it. */
  servername?: string | undefined;
};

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
/** An idempotency key lets the server recognize a duplicate, which makes a retry safe. */
const IDEMPOTENCY_KEYS = ['idempotency-key', 'x-idempotency-key'];

/** Whether its method or an idempotency key makes a request safe to send twice. */
export const isIdempotent = (call: ServiceCall): boolean =>
  IDEMPOTENT.has(call.method) || IDEMPOTENCY_KEYS.some((name) => /[^\s,]/.test(call.getHeader(name) ?? ''));

/** A call that `fetch` or another user of undici has dispatched. */
export class DispatcherCall extends ServiceCall {
  #options: DispatcherCallOptions;
  readonly #handler: CallHandler;
  #copied: string[] | undefined;
  #body!: ReplayableBody | RelayedBody;
  #laneTracing: LaneTracing | undefined;

  /** A request with an `https:` origin goes only to `https` instances. Otherwise the origin is ignored. */
  constructor(options: DispatcherCallOptions, handler: CallHandler & Decoded) {
    const { origin, method, path, affinity, scheme } = options;
    super(scheme ?? (/^https:/i.test(String(origin)) ? 'https' : 'http'), method, path, affinity);
    this.decoding = handler[DECODING];
    this.dedicated = options.dedicated;
    this.#options = options;
    this.#handler = handler;
  }

  /** The last value names the service and the instance's host. undici copies the list, so attempts can share it. */
  get #headers(): string[] {
    if (this.#copied) return this.#copied;
    // The caller's headers may be an iterator, which can be read only once.
    this.#copied = copyHeaders(this.#options.headers);
    const added = this.addedHeaders;
    if (!added) return this.#copied;

    this.#laneTracing = this.#createLaneTracing();
    this.#copied = copyHeaders(this.#copied, added);
    return this.#copied;
  }

  /** This must run while the headers are still the caller's own. */
  #createLaneTracing(): LaneTracing | undefined {
    const lane = isUndiciTraced() ? this.findLane() : undefined;
    if (lane === undefined) return undefined;

    const traceparent = this.span?.headers.traceparent ?? this.readHeader('traceparent');
    return new LaneTracing(lane, traceparent !== undefined);
  }

  protected readHeader(name: string): string | undefined {
    return readHeader(this.#headers, name);
  }

  /** Like undici, this reads the options and listens for errors of the body before `dispatch` returns. */
  override prepareToWait(): void {
    this.#options = { ...this.#options };
    try {
      this.#readOptions();
    } catch {
      // `start` reports that.
    }
  }

  #readOptions(): void {
    const { body } = this.#options;
    this.#body ??= body instanceof RelayedBody ? body : new ReplayableBody(body);
    this.#copied = this.#headers;
  }

  override start(...how: Parameters<ServiceCall['start']>): void {
    try {
      this.#readOptions();
    } catch (error) {
      // The headers are malformed.
      this.fail(error as Error);
      return;
    }
    const { routedHeaders } = this;
    if (routedHeaders) this.#copied = copyHeaders(this.#headers, routedHeaders);
    super.start(...how);
  }

  protected transmit(attempt: Attempt, path: string): void {
    const { connections } = attempt;
    const { origin, serviceHeader } = connections;
    const host = HTTPS_DOMAIN.test(origin) ? undefined : this.#options.virtualHost;
    attempt.virtualHost = host;
    const handler = new ForwardingHandler(this.#handler, attempt);
    if (this.scheme === 'tcp') return dispatchOverTcp(connections.url, handler);

    let headers = this.#headers;
    headers[headers.length - 1] = host ? serviceHeader + HOST_PARAMETER + host : serviceHeader;
    if (host) headers = ['host', host, ...headers];

    // The copy keeps the shape of the original, because adding a property to a spread object is slow in V8.
    const options = { ...this.#options, origin, path, headers };
    // undici reconnects whenever this option changes, whose default is `Host`. The handshake does not use the value.
    if (origin.startsWith('https:')) options.servername = 'instance';
    if (options.body) options.body = this.#body.forAttempt() ?? null;

    if (needsNode(options) && !attempt.isHttp2) return dispatchWithNode(options, handler, connections.tls);
    // With `reset`, undici closes the connection after the response, so that no other call inherits the login.
    if (logsInConnection(this.readHeader('authorization'))) options.reset = true;

    const pool = connections.getPool(attempt.isHttp2);
    if (this.#laneTracing)
      this.#laneTracing.dispatch(options, (traced) => this.#dispatch(pool, traced, handler));
    else this.#dispatch(pool, options, handler);
  }

  #dispatch(
    pool: Pick<Dispatcher, 'dispatch'>,
    options: Dispatcher.DispatchOptions,
    handler: Dispatcher.DispatchHandler,
  ): void {
    if (this.span) this.span.suppress(() => pool.dispatch(options, handler));
    else pool.dispatch(options, handler);
  }

  /** The deadline of a gRPC call. Other calls have no limit that is known here. */
  get timeLimitMs(): number | undefined {
    if (this.scheme !== 'grpc') return undefined;

    const limitMs = parseGrpcTimeoutMs(this.readHeader('grpc-timeout'));
    return Number.isNaN(limitMs) ? undefined : limitMs;
  }

  get isAbandoned(): boolean {
    const { signal } = this.#options as RequestInit;
    return signal?.aborted === true || this.#handler.isAbandoned?.() === true;
  }

  /** `undici.request` acts on its signal only once it has a connection. It also takes an `EventEmitter`, which is not followed here. */
  onAbort(listener: () => void): Off {
    const { signal } = this.#options as RequestInit;
    signal?.addEventListener?.('abort', listener);
    return () => signal?.removeEventListener?.('abort', listener);
  }

  fail(error: Error): void {
    this.span?.end(error);
    new RequestController(this.#handler).reportError((this.#options as RequestInit).signal?.reason ?? error);
  }

  override settled(): void {
    super.settled();
    this.#body.release();
  }

  protected get outline(): RequestOutline | undefined {
    const { body, query } = this.#options;
    // The last value differs with the instance.
    return body || query
      ? undefined
      : { method: this.method, path: this.path, headers: this.#headers.slice(0, -1) };
  }

  get hasBodyFailed(): boolean {
    return this.#body.hasFailed;
  }

  get isBodyWhole(): boolean {
    return this.#body.isWhole;
  }

  protected override get isBodyLost(): boolean {
    return this.#body.isLost;
  }

  protected get isIdempotent(): boolean {
    return this.#options.idempotent ?? isIdempotent(this);
  }
}
