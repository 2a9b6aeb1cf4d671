import { backoffDelayMs, type Chance, type Clock } from '@muster/base';
import { MusterError } from '../core/errors.ts';
import { ENDPOINT_COOLDOWN } from '../core/limits.ts';

type Endpoint = { readonly url: string; failures: number; coolUntilMs: number };

/**
 * Chooses the member to contact. It prefers the last one that worked, and then any that has not failed. If all have
 * failed, it picks the one whose cooldown ends or ended first.
 */
export class Endpoints {
  readonly #clock: Clock;
  readonly #prng: Chance;
  protected list: readonly Endpoint[];
  /** The preferred endpoint, which is the last one that worked. */
  protected last: Endpoint;

  /** The first of `urls` is preferred until it fails. */
  constructor(urls: readonly string[], clock: Clock, prng: Chance) {
    this.list = endpointsAt(urls);
    this.#clock = clock;
    this.#prng = prng;
    this.last = this.list[0] as Endpoint;
  }

  get urls(): readonly string[] {
    return this.list.map((e) => e.url);
  }

  /** Returns the endpoint to use next, avoiding those in `tried` if possible. */
  pick(tried?: ReadonlySet<string>): string {
    const fresh = this.list.filter((e) => !tried?.has(e.url));
    const pool = fresh.length > 0 ? fresh : this.list;
    const firstMs = Math.min(...pool.map((e) => e.coolUntilMs));
    const best = pool.filter((e) => e.coolUntilMs === firstMs);
    return (
      best.includes(this.last) ? this.last : (best[Math.floor(this.#prng.float() * best.length)] as Endpoint)
    ).url;
  }

  succeeded(url: string): void {
    const endpoint = this.find(url);
    if (!endpoint) return;
    endpoint.failures = 0;
    endpoint.coolUntilMs = 0;
    this.last = endpoint;
  }

  failed(url: string): void {
    const endpoint = this.find(url);
    if (!endpoint) return;
    const delay = backoffDelayMs(ENDPOINT_COOLDOWN, endpoint.failures++, this.#prng);
    endpoint.coolUntilMs = this.#clock.nowMs() + delay;
  }

  protected find(url: string): Endpoint | undefined {
    return this.list.find((e) => e.url === url);
  }
}

/** Endpoints whose URLs are looked up again after a failure. This is a subclass so that pages need not ship it. */
export class DynamicEndpoints extends Endpoints {
  readonly #lookAgain: () => readonly string[];
  /** Whether an endpoint has failed and none has responded since. */
  #isLost = false;

  constructor(urls: readonly string[], clock: Clock, prng: Chance, lookAgain: () => readonly string[]) {
    super(urls, clock, prng);
    this.#lookAgain = lookAgain;
  }

  override pick(tried?: ReadonlySet<string>): string {
    if (this.#isLost) this.#moveTo(endpointsAt(this.#lookAgain()));
    return super.pick(tried);
  }

  override succeeded(url: string): void {
    this.#isLost = false;
    super.succeeded(url);
  }

  override failed(url: string): void {
    this.#isLost = true;
    super.failed(url);
  }

  /** Replaces the list. Endpoints that remain in it keep their cooldowns. */
  #moveTo(endpoints: readonly Endpoint[]): void {
    if (endpoints.length === this.list.length && endpoints.every(({ url }) => this.find(url))) return;
    this.list = endpoints.map((endpoint) => this.find(endpoint.url) ?? endpoint);
    this.last = this.list[0] as Endpoint;
  }
}

/** Accepts an array of URLs or a comma-separated string. */
export function splitEndpoints(urls: string | readonly string[]): readonly string[] {
  return typeof urls === 'string' ? urls.split(',').filter((url) => url.trim() !== '') : urls;
}

function endpointsAt(urls: readonly string[]): readonly Endpoint[] {
  const unique = [...new Set((urls.length > 0 ? urls : ['']).map(endpointUrl))];
  return unique.map((url) => ({ url, failures: 0, coolUntilMs: 0 }));
}

/** `host:port` is taken as `http://host:port`; the result has no trailing slash. */
function endpointUrl(text: string): string {
  const trimmed = String(text).trim();
  const full = trimmed.includes('://') ? trimmed : `http://${trimmed}`;
  const url = URL.parse(full);
  if (!url || !/^https?:$/.test(url.protocol)) {
    throw new MusterError(
      'BAD_REQUEST',
      `endpoints: expected http://host:port or host:port, got ${text || 'none'}`,
    );
  }
  return `${url.origin}${url.pathname.replace(/\/+$/, '')}`;
}
