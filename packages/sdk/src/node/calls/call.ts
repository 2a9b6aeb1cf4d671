import type { Dispatcher } from 'undici';
import type { Scheme } from '../../balancer/balancer.ts';
import type { Target } from '../../balancer/target.ts';
import { errorOf, MusterError } from '../../core/errors.ts';
import { Attempt } from './attempt.ts';
import { underBasePath } from './base-path.ts';
import { DECODING, type Decoded } from './decoding.ts';
import { fail, relay } from './relay.ts';
import { RepeatableBody } from './repeatable-body.ts';
import { hasIdempotencyKey, headerList } from './request-headers.ts';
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
  readonly #headers: string[];
  readonly #mayRepeat: boolean;
  readonly #body: RepeatableBody;
  #isSecond = false;

  constructor(service: ServiceCalls, options: CallOptions, handler: Dispatcher.DispatchHandler) {
    this.#service = service;
    this.#options = options;
    this.#handler = handler;
    this.#headers = headerList(options.headers);
    this.#mayRepeat =
      options.idempotent ?? (IDEMPOTENT.has(options.method) || hasIdempotencyKey(this.#headers));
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
    const options = { ...this.#options, origin, path, headers: this.#headers };
    if (options.servername) options.servername = undefined;
    if (options.body) options.body = this.#body.forAttempt() ?? null;
    const attempt = new Attempt(this.#service.balancer, target, this, (this.#handler as Decoded)[DECODING]);
    pool.dispatch(options as Dispatcher.DispatchOptions, relay(this.#handler, attempt, prefix));
  }

  get hasBodyFailed(): boolean {
    return this.#body.hasFailed;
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
