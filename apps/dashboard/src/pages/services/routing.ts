/** Reads a service's traffic rules and its rollout. */

import type { Rollout, Rules } from '@muster/contract';
import { getRollout, getRules } from '@muster/sdk/admin';
import type { ServiceId } from '@muster/services';
import { getErrorStatus } from '../../api/errors.ts';
import { type Resource, usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';

export type RulesWithRollout = Rules & { readonly rollout?: Rollout | undefined };

export function useRouting(ns: string, service: string): Resource<RulesWithRollout> {
  const name = { ns, service };
  const load = async (signal: AbortSignal) => addRollout(name, await json(getRules(name), signal), signal);
  return usePolled(load, [ns, service]);
}

/** Reads the latest rollout of the service that has these rules. */
export async function addRollout(
  name: ServiceId,
  rules: Rules,
  signal?: AbortSignal,
): Promise<RulesWithRollout> {
  // A rollout always leaves a route behind.
  if (rules.routes.length === 0) return rules;
  const rollout = await json(getRollout(name), signal).catch((error) =>
    getErrorStatus(error) === 404 ? undefined : Promise.reject(error),
  );
  return { ...rules, rollout };
}
