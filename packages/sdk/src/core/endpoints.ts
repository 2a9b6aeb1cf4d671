import { backoffDelayMs, type Chance, type Clock } from '@muster/base';
import { MusterError } from './errors.ts';
import { ENDPOINT_COOLDOWN } from './limits.ts';

type Endpoint = { readonly url: string; failures: number; coolUntilMs: number };

/**
 * Chooses the member to contact. It prefers the last one that worked, and then any that has not failed. If all have
 * failed, it picks the one whose cooldown ends or ended first.
 */
export class Endpoints {
  readonly #clock: Clock;
  readonly #prng: Chance;
  readonly #lookAgain: (() => readonly string[]) | undefined;
  #endpoints: readonly Endpoint[];
  #preferred: Endpoint;
  /** Whether an endpoint has failed and none has responded since. */
  #isLost = false;

  /** The first of `urls` is preferred until it fails. After a failure, `lookAgain` supplies the current URLs. */
  constructor(urls: readonly string[], clock: Clock, prng: Chance, lookAgain?: () => readonly string[]) {
    this.#endpoints = endpointsAt(urls);
    this.#clock = clock;
    this.#prng = prng;
    this.#lookAgain = lookAgain;
    this.#preferred = this.#endpoints[0] as Endpoint;
  }

  get urls(): readonly string[] {
    return this.#endpoints.map((e) => e.url);
  }

  /** Returns the endpoint to use next, avoiding those in `tried` if possible. */
  pick(tried: ReadonlySet<string> = new Set()): string {
    if (this.#isLost && this.#lookAgain) this.#moveTo(endpointsAt(this.#lookAgain()));
    const fresh = this.#endpoints.filter((e) => !tried.has(e.url));
    const pool = fresh.length > 0 ? fresh : this.#endpoints;
    const firstMs = Math.min(...pool.map((e) => e.coolUntilMs));
    const best = pool.filter((e) => e.coolUntilMs === firstMs);
    return (
      best.includes(this.#preferred)
        ? this.#preferred
        : (best[Math.floor(this.#prng.float() * best.length)] as Endpoint)
    ).url;
  }

  succeeded(url: string): void {
    this.#isLost = false;
    const endpoint = this.#find(url);
    if (!endpoint) return;
    endpoint.failures = 0;
    endpoint.coolUntilMs = 0;
    this.#preferred = endpoint;
  }

  failed(url: string): void {
    this.#isLost = true;
    const endpoint = this.#find(url);
    if (!endpoint) return;
    const delay = backoffDelayMs(ENDPOINT_COOLDOWN, endpoint.failures++, this.#prng);
    endpoint.coolUntilMs = this.#clock.nowMs() + delay;
  }

  /** Replaces the list. Endpoints that remain in it keep their cooldowns. */
  #moveTo(endpoints: readonly Endpoint[]): void {
    if (endpoints.length === this.#endpoints.length && endpoints.every(({ url }) => this.#find(url))) return;
    this.#endpoints = endpoints.map((one) => this.#find(one.url) ?? one);
    this.#preferred = this.#endpoints[0] as Endpoint;
  }

  #find(url: string): Endpoint | undefined {
    return this.#endpoints.find((e) => e.url === url);
  }
}

/** Accepts an array of URLs or a comma-separated string. */
export function listOf(urls: string | readonly string[]): readonly string[] {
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
  // Early releases of Node 20 lack `URL.parse`.
  const url = URL.canParse(full) ? new URL(full) : undefined;
  if (!url || (url.protocol !== 'http:' && url.protocol !== 'https:')) {
    throw new MusterError(
      'BAD_REQUEST',
      `endpoints: expected http://host:port or host:port, got ${text || 'none'}`,
    );
  }
  return `${url.origin}${url.pathname.replace(/\/+$/, '')}`;
}
