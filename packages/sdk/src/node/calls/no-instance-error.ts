import type { ServiceList } from '@muster/contract';
import type { Explanation } from '../../balancer/balancer.ts';
import { MusterError } from '../../core/errors.ts';
import { NAMES_CACHE_MS } from '../../core/limits.ts';
import { getJson, type RestClient } from '../../transport/rest-client.ts';
import { nodeClock } from '../process/node-clock.ts';

/** An error message lists at most this many instances or names. */
const LISTED_MAX = 20;

/** Builds the `NO_INSTANCE` error. `names` lists the registered services, if they are known. */
export function noInstanceError(
  service: string,
  { instances }: Explanation,
  names?: readonly string[],
): MusterError {
  const reasons = instances.map(({ instance, why }) => `${instance.id}: ${why}`);
  const there = names?.length === 0 ? 'there are no services' : `there are ${listed(names ?? [])}`;
  const capital = names?.find((name) => name !== service && name.toLowerCase() === service);
  const how =
    capital &&
    `: host names are lowercase, so call it as (await muster.services.discover('${capital}')).fetch('/')`;
  const others = names?.includes(service)
    ? ', or none matches the filter of this view'
    : `; ${there}${how ?? ''}`;
  const message =
    reasons.length > 0
      ? `no instance of ${service} can be called (${listed(reasons)})`
      : `no instance of ${service} is registered${names ? others : ''}`;
  return new MusterError('NO_INSTANCE', message, { retryable: true });
}

function listed(items: readonly string[]): string {
  const more = items.length - LISTED_MAX;
  return `${items.slice(0, LISTED_MAX).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** Caches the names of all services for error messages, so that a burst of failures causes only one request. */
export class ServiceNames {
  readonly #restClient: RestClient;
  #cached: { readonly atMs: number; readonly names: Promise<readonly string[] | undefined> } | undefined;

  constructor(restClient: RestClient) {
    this.#restClient = restClient;
  }

  /** Resolves with `undefined` if the request fails. */
  list(): Promise<readonly string[] | undefined> {
    const nowMs = nodeClock.nowMs();
    if (!this.#cached || nowMs - this.#cached.atMs > NAMES_CACHE_MS) {
      this.#cached = { atMs: nowMs, names: this.ask(NAMES_CACHE_MS).catch(() => undefined) };
    }
    return this.#cached.names;
  }

  async ask(timeout?: number): Promise<readonly string[]> {
    const path = '/v1/services?consistency=serializable';
    const list = await getJson<ServiceList>(this.#restClient, path, timeout === undefined ? {} : { timeout });
    return list.services.map(({ name }) => name);
  }
}
