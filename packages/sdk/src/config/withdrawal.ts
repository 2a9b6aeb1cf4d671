/** Decides when the registry has withdrawn a value, so that no cache may keep it. */
import type { ConfigLayer } from '@muster/contract';
import type { MusterError } from '../core/errors.ts';
import type { ConfigValue } from './config-feed.ts';

/** An expired token, a missing key of secrets and a registry that is away say nothing about the reader's right to a value. */
export const isRefusal = ({ code }: MusterError): boolean =>
  code === 'PERMISSION_DENIED' || code === 'AUTH_FAILED';

export const isOfOtherCluster = (value: ConfigValue, cluster: string | undefined): boolean =>
  value.cluster !== undefined && cluster !== undefined && value.cluster !== cluster;

/**
 * Tells whether the `promoted` value lacks a configuration that the `held` one had, or any layer of it if that was a secret.
 * A server tells a reader that `hasNamedTag` to keep what a wipe has removed. For any other client only the epoch shows a wipe.
 */
export function isDeleted(held: ConfigValue, promoted: ConfigValue, hasNamedTag: boolean): boolean {
  const mayBeWiped = !hasNamedTag && !held.secret && held.epoch !== promoted.epoch;
  if (held.text === undefined || mayBeWiped) return false;

  const identify = ({ name, ns, lane }: ConfigLayer): string =>
    held.secret ? `${name} ${ns} ${lane}` : name;
  const present = new Set(promoted.layers.map(identify));
  return promoted.text === undefined || held.layers.some((layer) => !present.has(identify(layer)));
}
