import { nearest } from '@muster/base';
import { formatList } from '@muster/calls';
import type { ServiceList } from '@muster/contract';
import { NAMES_CACHE_MS } from '../../core/limits.ts';
import { getJson, type RestClient } from '../../transport/rest-client.ts';
import { nodeClock } from '../process/node-clock.ts';

/** Consecutive requests often share an origin, which is then parsed only once. */
let last: { readonly origin: string; readonly service: string | undefined } | undefined;

/** Extracts `orders` from `http://orders.muster`. A port is ignored, because each instance has its own. */
export function parseService(given: unknown): string | undefined {
  const origin = String(given);
  if (origin !== last?.origin)
    last = { origin, service: /^https?:\/\/([^/:*]+)\.muster(?::\d+)?\/?$/i.exec(origin)?.[1] };
  return last.service;
}

export const isByName = (origin: unknown): boolean => parseService(origin) !== undefined;

export async function listServices(restClient: RestClient, options = {}): Promise<readonly string[]> {
  const list = await getJson<ServiceList>(restClient, '/v1/services?consistency=serializable', options);
  return list.services.map(({ name }) => name);
}

/** Completes the error for a service without instances. It caches the names, so that a burst of failures causes only one request. */
export function createEmptyDescriber(
  restClient: RestClient,
  namespace: string,
): (service: string) => Promise<string> {
  let cached: { readonly atMs: number; readonly names: Promise<readonly string[]> } | undefined;
  return async (service) => {
    const atMs = nodeClock.nowMs();
    if (!cached || atMs - cached.atMs > NAMES_CACHE_MS)
      cached = { atMs, names: listServices(restClient, { timeout: NAMES_CACHE_MS }) };
    const names = await cached.names.catch(() => undefined);
    if (!names) return '';
    if (names.includes(service)) return ', or none matches the filter of this view';
    const capital = names.find((name) => name.toLowerCase() === service);
    const near = nearest(service, names);
    const how = capital
      ? `: host names are lowercase, so call it as (await muster.services.discover('${capital}')).fetch('/')`
      : near && `. Did you mean ${near}?`;
    return `; there are ${formatList(names) || 'no services'} in the namespace ${namespace}${how ?? ''}`;
  };
}
