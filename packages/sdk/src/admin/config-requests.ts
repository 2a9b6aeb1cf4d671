/** The parts that the requests about configurations are made of. */
import type { ConfigRollout } from '@muster/contract';
import { type Duration, durationMs } from '../core/duration.ts';
import { CALL_TIMEOUT_MS } from '../core/limits.ts';
import type { ApiRequest, Query } from './api-request.ts';

/** Names one layer of a configuration. */
export type Layer = {
  /** The name of the configuration, such as `orders` or `tenants/acme`. */
  readonly name: string;
  /** The namespace. Default: that of the client. */
  readonly ns?: string | undefined;
  /** The lane within the namespace. Default: none. */
  readonly lane?: string | undefined;
};

export type Poll = {
  /** The `ETag` of an earlier response. The status is 304 if that is still current. Default: none. */
  readonly ifNoneMatch?: string | undefined;
  /** With `ifNoneMatch`, how long to wait for a change, such as `30s`. Default: no wait. */
  readonly wait?: Duration | undefined;
};

export function locate({ name, ns, lane }: Layer, part = '', query: Query = {}) {
  return { path: `/v1/configs/${encodeURIComponent(name)}${part}`, query: { ns, lane, ...query } };
}

export function toConditions(
  ifMatch: string | undefined,
  ifNoneMatch: string | undefined,
): Record<string, string> {
  return { ...(ifMatch && { 'if-match': ifMatch }), ...(ifNoneMatch && { 'if-none-match': ifNoneMatch }) };
}

/** Makes a read a long poll, if the options ask for one. */
export function poll<T>(request: ApiRequest<T>, { ifNoneMatch, wait }: Poll): ApiRequest<T> {
  const headers = toConditions(undefined, ifNoneMatch);
  if (!wait) return { ...request, headers };
  const timeout = durationMs(wait, 'wait') + CALL_TIMEOUT_MS;
  return { ...request, headers, query: { ...request.query, wait }, timeout, isLongPoll: true };
}

/** Reads a rollout of the layer. */
export function readRollout(
  layer: Layer,
  options: Poll & {
    /** The `id` of the rollout. Default: the layer's latest. */
    readonly id?: string | undefined;
  } = {},
): ApiRequest<ConfigRollout> {
  return poll(locate(layer, '/rollout', { id: options.id }), options);
}
