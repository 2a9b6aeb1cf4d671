/** Says which changes by others make a dialog about an instance or about rules out of date. */
import type { Instance } from '@muster/contract';
import { getInstance, getRules } from '@muster/sdk/admin';
import { ifUnchangedSince, outdated } from '../../api/guard.ts';
import { call } from '../../api/session.ts';
import { namespace } from '../../ui/location.ts';
import { addRollout, type RulesWithRollout } from './routing.ts';

/** Returns what has changed, as a sentence without its full stop, or `undefined` if nothing has that matters. */
export type FindChange<T> = (seen: T, now: T) => string | undefined;

export const nameInstance = ({ service, id, lane }: Instance) => ({ ns: namespace.value, service, id, lane });

export function guardInstance(seen: Instance, ...checks: readonly FindChange<Instance>[]) {
  const request = getInstance(nameInstance(seen));
  return async () => {
    const response = await call(request);
    const change = checks.map((find) => find(seen, response.body)).find(Boolean);
    if (change) throw outdated(change);
    return ifUnchangedSince(response);
  };
}

export const findStatusChange: FindChange<Instance> = ({ override: seen }, { override: now }) => {
  if (seen?.status === now?.status && (!now?.status || seen?.reason === now.reason)) return undefined;
  if (!now?.status) return 'It was resumed meanwhile';
  return `It was set to ${now.status} meanwhile${now.reason ? `: “${now.reason}”` : ''}`;
};

export const findWeightChange: FindChange<Instance> = (seen, now) =>
  seen.override?.weight === now.override?.weight
    ? undefined
    : `Its weight was set to ${now.weight} meanwhile`;

export const findNewRegistration: FindChange<Instance> = (seen, now) =>
  seen.createRevision === now.createRevision && seen.leaseId === now.leaseId
    ? undefined
    : 'It has registered again meanwhile';

export function guardRouting(
  service: string,
  seen: RulesWithRollout,
  findChange: FindChange<RulesWithRollout>,
) {
  const name = { ns: namespace.value, service };
  return async () => {
    // The rules and the rollout share one key, so the tag of the first read covers both.
    const response = await call(getRules(name));
    const change = findChange(seen, await addRollout(name, response.body));
    if (change) throw outdated(change);
    return ifUnchangedSince(response);
  };
}

/** A rollout's own steps do not count, so that they cannot hold up a rollback. */
export const findRolloutChange: FindChange<RulesWithRollout> = ({ rollout: seen }, { rollout: now }) =>
  seen?.state === now?.state && seen?.startedAt === now?.startedAt
    ? undefined
    : 'The rollout has changed meanwhile';

export const findRulesChange: FindChange<RulesWithRollout> = (seen, now) => {
  const encode = ({ routes, affinity, canary }: RulesWithRollout) =>
    JSON.stringify([routes, affinity, canary]);
  return encode(seen) === encode(now) ? undefined : 'The rules have changed meanwhile';
};
