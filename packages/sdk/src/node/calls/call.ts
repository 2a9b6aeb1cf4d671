import { isServing } from '@muster/contract';
import type { Scheme } from '../../balancer/balancer.ts';
import type { Target } from '../../balancer/outlier-detection.ts';
import { MusterError, toMusterError } from '../../core/errors.ts';
import { EJECTED_TRIED_MAX, RETRIES_MAX } from '../../core/limits.ts';
import { CallSpan, tracer } from '../tracing/call-span.ts';
import { Attempt } from './attempt.ts';
import { underBasePath } from './base-path.ts';
import type { Wait } from './connect-timer.ts';
import type { Decoding } from './decompression-errors.ts';
import type { Connections, ServicePool } from './service-pool.ts';

const NONE = [] as const;
/** Nearly all calls have one attempt, and `push` would make room for 17. */
const withLast = <T>(list: readonly T[], last: T): readonly T[] =>
  list.length === 0 ? [last] : [...list, last];

/**
 * One request to a service. It goes from instance to instance until one has received it, and further only if a retry is
 * safe. Several attempts may be connecting at a time, but only the first that connects sends the request.
 *
 * A subclass for each HTTP client moves the bytes: `DispatcherCall` for undici, and `AgentCall` for `node:http`.
 */
export abstract class Call {
  readonly scheme: Scheme;
  readonly affinity: string | undefined;
  /** This is absent without OpenTelemetry. A subclass sends its headers, and ends it in `fail`. */
  span: CallSpan | undefined;
  readonly #path: string;
  #service!: ServicePool;
  #tried: readonly Target[] = NONE;
  /** The attempts that may still send the request or are doing so. */
  #attempts: readonly Attempt[] = NONE;
  #retries = 0;
  #ejectedTried = 0;
  #wait: Wait | undefined;

  constructor(scheme: Scheme, path: string, affinity: string | undefined) {
    this.scheme = scheme;
    this.#path = path;
    this.affinity = affinity;
  }

  /** The source of the request's body has failed, for example because it is an upload that was abandoned. */
  abstract get hasBodyFailed(): boolean;
  /** The request can be sent from its start. */
  abstract get isBodyWhole(): boolean;
  protected abstract get method(): string;
  protected abstract get isIdempotent(): boolean;
  /** Tells whether the caller could decompress the response, if the client can find that out. */
  protected abstract get decoding(): Decoding | undefined;
  /** Sends the request to `path` of one instance, and reports what happens to `attempt`. */
  protected abstract transmit(attempt: Attempt, connections: Connections, path: string): void;
  /** Reports an error to a caller that has received nothing else yet. */
  abstract fail(error: Error): void;

  /** Starts the span. Call this in the caller's context, before anything is awaited. */
  trace(service: string): this {
    const found = tracer();
    if (found)
      this.span = new CallSpan(found, {
        service,
        method: this.method,
        scheme: this.scheme,
        path: this.#path,
      });
    return this;
  }

  /** Makes the first attempt. */
  start(service: ServicePool, target: Target, nowMs: number): void {
    this.#service = service;
    this.#send(target, nowMs);
  }

  #send(target: Target, nowMs = this.#service.clock.nowMs()): void {
    this.#tried = withLast(this.#tried, target);
    this.span?.tried(target.instance);
    try {
      this.#attempt(target, nowMs);
    } catch (error) {
      this.span?.attemptFailed(target.instance, error);
      // The instance's URL or TLS settings are unusable, but another instance may work.
      if (this.#attempts.length === 0 && !this.#sendAgain(false)) this.fail(toMusterError(error));
    }
  }

  #attempt(target: Target, nowMs: number): void {
    const connections = this.#service.connectionsTo(target);
    const path = underBasePath(connections.prefix, this.#path);
    // The request itself is wrong, so it is not retried.
    if (path instanceof MusterError) {
      this.abandon();
      this.fail(path);
      return;
    }
    if (this.scheme === 'https' && !connections.origin.startsWith('https:')) throw notEncrypted(target);
    const attempt = new Attempt(this.#service, target, this, nowMs, this.decoding);
    this.#attempts = withLast(this.#attempts, attempt);
    this.#wait?.end();
    if (this.isBodyWhole) this.#wait = this.#service.connectTimer.start(this, attempt.sinceMs);
    this.transmit(attempt, connections, path);
  }

  connected(attempt: Attempt): boolean {
    if (!this.#attempts.includes(attempt)) return false;
    this.#wait?.end();
    this.span?.goesTo(attempt.target.instance);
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
  }

  /** Keeps the attempts that are connecting from sending the request, and makes no further ones. */
  protected abandon(): void {
    this.#attempts = NONE;
    this.settled();
  }

  #sendAgain(wasSent: boolean): boolean {
    if (wasSent && !(this.#retries++ < RETRIES_MAX && this.isBodyWhole && this.isIdempotent)) return false;
    const next = this.#next();
    // A request that was not sent has put no load on the service.
    if (!next || (wasSent && !this.#service.budget.spend())) return false;
    this.#send(next);
    return true;
  }

  /** A host that is gone ignores attempts to connect. A slow connection is no reason for a last resort, though. */
  connectToAnother(): void {
    const slow = this.#tried.at(-1) as Target;
    const next = this.#next();
    if (!next || !isServing(next.instance)) return;
    // The budget spares a service that is slow to accept connections, which an ejected or stalled instance does not show.
    if (slow.errorRate(this.#service.clock.nowMs()) === 1 || this.#service.budget.spend()) this.#send(next);
  }

  #next(): Target | undefined {
    const next = this.#service.choose({ scheme: this.scheme, affinity: this.affinity, not: this.#tried });
    const isEjected = next?.isEjected(this.#service.clock.nowMs());
    return isEjected && this.#ejectedTried++ >= EJECTED_TRIED_MAX ? undefined : next;
  }
}

function notEncrypted({ instance }: Target): MusterError {
  const { service, id, url } = instance;
  const remedy = 'use http:// in the request to allow unencrypted instances';
  return new MusterError(
    'BAD_REQUEST',
    `https://${service}.muster: ${service}/${id} is registered with ${url}; ${remedy}`,
  );
}
