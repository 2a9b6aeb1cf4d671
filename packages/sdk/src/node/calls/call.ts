import type { Dispatcher } from 'undici';
import type { Scheme } from '../../balancer/balancer.ts';
import type { Target } from '../../balancer/target.ts';
import { errorOf, MusterError } from '../../core/errors.ts';
import { Attempt } from './attempt.ts';
import { underBasePath } from './base-path.ts';
import { DECODING, type Decoded } from './decoding.ts';
import { fail, relay } from './relay.ts';
import { RepeatableBody } from './repeatable-body.ts';
import type { CallOptions, ServiceCalls } from './service-calls.ts';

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

/** One request to a service. If the first instance fails and a retry is safe, the request goes to a second one. */
export class Call {
  readonly #service: ServiceCalls;
  readonly #options: CallOptions;
  readonly #handler: Dispatcher.DispatchHandler;
  readonly #mayRepeat: boolean;
  readonly #body: RepeatableBody;
  #isSecond = false;

  constructor(service: ServiceCalls, options: CallOptions, handler: Dispatcher.DispatchHandler) {
    this.#service = service;
    this.#options = options;
    this.#handler = handler;
    this.#mayRepeat = options.idempotent ?? (IDEMPOTENT.has(options.method) || hasIdempotencyKey(options));
    this.#body = new RepeatableBody(options.body, this.#mayRepeat);
  }

  send(target: Target): void {
    try {
      this.#send(target);
    } catch (error) {
      // The instance's URL or TLS settings are unusable, but another instance may work.
      if (!this.sendAgain(target, false)) fail(this.#handler, errorOf(error));
    }
  }

  #send(target: Target): void {
    const { origin, prefix, pool } = this.#service.connectionsTo(target);
    const path = underBasePath(prefix, this.#options.path);
    // The request itself is wrong, so it is not retried.
    if (path instanceof MusterError) {
      this.settled();
      fail(this.#handler, path);
      return;
    }
    if (schemeOf(this.#options) === 'https' && !origin.startsWith('https:')) {
      throw notEncrypted(this.#options, target);
    }
    // The copy keeps the shape of the original, because adding a property to a spread object is slow in V8.
    const options = { ...this.#options, origin, path };
    if (options.body) options.body = this.#body.forAttempt() ?? null;
    const attempt = new Attempt(this.#service.balancer, target, this, (this.#handler as Decoded)[DECODING]);
    pool.dispatch(options as Dispatcher.DispatchOptions, relay(this.#handler, attempt, prefix));
  }

  settled(): void {
    this.#body.release();
  }

  sendAgain(failed: Target, wasSent: boolean): boolean {
    if (this.#isSecond || (wasSent && !(this.#mayRepeat && this.#body.isWhole))) return false;
    const next = this.#service.choose({
      scheme: schemeOf(this.#options),
      affinity: this.#options.affinity,
      not: failed,
    });
    // A request that was not sent has put no load on the service.
    if (!next || (wasSent && !this.#service.budget.spend())) return false;
    this.#isSecond = true;
    this.send(next);
    return true;
  }
}

export const schemeOf = ({ origin }: CallOptions): Scheme =>
  /^https:/i.test(String(origin)) ? 'https' : 'http';

function notEncrypted({ origin }: CallOptions, { instance }: Target): MusterError {
  const { service, id, url } = instance;
  const remedy = 'use http:// in the request to allow unencrypted instances';
  return new MusterError('BAD_REQUEST', `${origin}: ${service}/${id} is registered with ${url}; ${remedy}`);
}

/** An idempotency key lets the server recognize a duplicate, which makes a retry safe. */
function hasIdempotencyKey({ headers }: CallOptions): boolean {
  const isKey = (name: unknown, value: unknown) =>
    typeof name === 'string' && /^(x-)?idempotency-key$/i.test(name) && String(value ?? '').trim() !== '';
  if (!Array.isArray(headers))
    return Object.entries(headers ?? {}).some(([name, value]) => isKey(name, value));
  // A list holds either pairs, or alternating names and values.
  const list: readonly unknown[] = Array.isArray(headers[0]) ? headers.flat() : headers;
  return list.some((name, i) => i % 2 === 0 && isKey(name, list[i + 1]));
}
