import { isServing } from '@muster/contract';
import type { Dispatcher } from 'undici';
import type { Scheme } from '../../balancer/balancer.ts';
import type { Target } from '../../balancer/outlier-detection.ts';
import { errorOf, MusterError } from '../../core/errors.ts';
import { EJECTED_TRIED_MAX, RETRIES_MAX } from '../../core/limits.ts';
import { Attempt } from './attempt.ts';
import { underBasePath } from './base-path.ts';
import type { Wait } from './connect-timer.ts';
import { DECODING, type Decoded } from './decompression-errors.ts';
import { fail, forwardingHandler } from './forwarding-handler.ts';
import { ReplayableBody } from './replayable-body.ts';
import { hasIdempotencyKey, headerList } from './request-headers.ts';
import type { CallOptions, ServicePool } from './service-pool.ts';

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

const NONE = [] as const;
/** Nearly all calls have one attempt, and `push` would make room for 17. */
const withLast = <T>(list: readonly T[], last: T): readonly T[] =>
  list.length === 0 ? [last] : [...list, last];

/**
 * One request to a service. It goes from instance to instance until one has received it, and further only if a retry is
 * safe. Several attempts may be connecting at a time, but only the first that connects sends the request.
 */
export class Call {
  readonly #service: ServicePool;
  readonly #options: CallOptions;
  readonly #handler: Dispatcher.DispatchHandler;
  readonly #scheme: Scheme;
  /** The last value names the service and the instance's host. undici copies the list, so attempts can share it. */
  readonly #headers: string[];
  readonly #body: ReplayableBody;
  #tried: readonly Target[] = NONE;
  /** The attempts that may still send the request or are doing so. */
  #attempts: readonly Attempt[] = NONE;
  #retries = 0;
  #ejectedTried = 0;
  #wait: Wait | undefined;

  constructor(
    service: ServicePool,
    scheme: Scheme,
    options: CallOptions,
    handler: Dispatcher.DispatchHandler,
  ) {
    this.#service = service;
    this.#options = options;
    this.#handler = handler;
    this.#scheme = scheme;
    this.#headers = headerList(options.headers);
    this.#body = new ReplayableBody(options.body);
  }

  send(target: Target, nowMs = this.#service.clock.nowMs()): void {
    this.#tried = withLast(this.#tried, target);
    try {
      this.#send(target, nowMs);
    } catch (error) {
      // The instance's URL or TLS settings are unusable, but another instance may work.
      if (this.#attempts.length === 0 && !this.#sendAgain(false)) fail(this.#handler, errorOf(error));
    }
  }

  #send(target: Target, nowMs: number): void {
    const { origin, prefix, pool, serviceHeader } = this.#service.connectionsTo(target);
    const path = underBasePath(prefix, this.#options.path);
    // The request itself is wrong, so it is not retried.
    if (path instanceof MusterError) {
      this.#attempts = [];
      this.settled();
      fail(this.#handler, path);
      return;
    }
    if (this.#scheme === 'https' && !origin.startsWith('https:')) {
      throw notEncrypted(this.#options, target);
    }
    const headers = this.#headers;
    headers[headers.length - 1] = serviceHeader;
    // The copy keeps the shape of the original, because adding a property to a spread object is slow in V8.
    const options = { ...this.#options, origin, path, headers };
    if (options.servername) options.servername = undefined;
    if (options.body) options.body = this.#body.forAttempt() ?? null;
    const attempt = new Attempt(this.#service, target, this, nowMs, (this.#handler as Decoded)[DECODING]);
    this.#attempts = withLast(this.#attempts, attempt);
    this.#wait?.end();
    if (this.#body.isWhole) this.#wait = this.#service.connectTimer.start(this, attempt.sinceMs);
    pool.dispatch(options as Dispatcher.DispatchOptions, forwardingHandler(this.#handler, attempt, prefix));
  }

  get hasBodyFailed(): boolean {
    return this.#body.hasFailed;
  }

  get isBodyWhole(): boolean {
    return this.#body.isWhole;
  }

  connected(attempt: Attempt): boolean {
    if (!this.#attempts.includes(attempt)) return false;
    this.#wait?.end();
    if (this.#attempts.length === 1) return true;
    // The instances that were only slower remain candidates for a retry.
    const slower = this.#attempts.filter((other) => other !== attempt).map(({ target }) => target);
    this.#tried = this.#tried.filter((target) => !slower.includes(target));
    this.#attempts = [attempt];
    return true;
  }

  tryNext(failed: Attempt, retry: 'unsent' | 'sent' | 'never'): boolean {
    if (!this.#attempts.includes(failed)) return true;
    this.#attempts = retry === 'never' ? [] : this.#attempts.filter((other) => other !== failed);
    if ((retry !== 'never' && this.#sendAgain(retry === 'sent')) || this.#attempts.length > 0) return true;
    this.settled();
    return false;
  }

  settled(): void {
    this.#wait?.end();
    this.#body.release();
  }

  #sendAgain(wasSent: boolean): boolean {
    if (wasSent && !(this.#retries++ < RETRIES_MAX && this.#body.isWhole && this.#isIdempotent()))
      return false;
    const next = this.#next();
    // A request that was not sent has put no load on the service.
    if (!next || (wasSent && !this.#service.budget.spend())) return false;
    this.send(next);
    return true;
  }

  /** A host that is gone ignores attempts to connect. A slow connection is no reason for a last resort, though. */
  connectToAnother(): void {
    const slow = this.#tried.at(-1) as Target;
    const next = this.#next();
    if (!next || !isServing(next.instance)) return;
    // The budget spares a service that is slow to accept connections, which an ejected or stalled instance does not show.
    if (slow.errorRate(this.#service.clock.nowMs()) === 1 || this.#service.budget.spend()) this.send(next);
  }

  #next(): Target | undefined {
    const { affinity } = this.#options;
    const next = this.#service.choose({ scheme: this.#scheme, affinity, not: this.#tried });
    const isEjected = next?.isEjected(this.#service.clock.nowMs());
    return isEjected && this.#ejectedTried++ >= EJECTED_TRIED_MAX ? undefined : next;
  }

  #isIdempotent(): boolean {
    const { idempotent, method } = this.#options;
    return idempotent ?? (IDEMPOTENT.has(method) || hasIdempotencyKey(this.#headers));
  }
}

/** The origin is known to begin with `http:` or `https:`, in any case. */
export const schemeOf = ({ origin }: CallOptions): Scheme => (String(origin)[4] === ':' ? 'http' : 'https');

function notEncrypted({ origin }: CallOptions, { instance }: Target): MusterError {
  const { service, id, url } = instance;
  const remedy = 'use http:// in the request to allow unencrypted instances';
  return new MusterError('BAD_REQUEST', `${origin}: ${service}/${id} is registered with ${url}; ${remedy}`);
}
