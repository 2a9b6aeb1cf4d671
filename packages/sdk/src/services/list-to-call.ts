/** Decides which of a view's instances are to be called. */
import type { Instance, InstanceFilter, Routing } from '@muster/contract';
import { isServing, listCalled } from '@muster/services';

/** Keeps the order of `all`, which is sorted by service. A filter on the status asks for more than the instances to call. */
export function listToCall(
  all: readonly Instance[],
  filter: InstanceFilter,
  routing: ReadonlyMap<string, Routing>,
): readonly Instance[] {
  if (filter.status) return all;

  const byService = Map.groupBy(all, ({ service }) => service);
  return [...byService].flatMap(([service, own]) => listOfService(own, filter, routing.get(service)));
}

/** Returns those with a share of the catch-all route, as the adapters do, or else the local ones that serve, or else all that are `up`. */
function listOfService(own: Instance[], { health }: InstanceFilter, rules: Routing | undefined): Instance[] {
  const called = rules && listCalled(rules, own);
  if (called?.length) return called;

  const local = own.filter(
    (instance) => !instance.cluster && isServing(health ? { ...instance, health: 'passing' } : instance),
  );
  return local.length > 0 ? local : own.filter(({ status }) => status === 'up');
}

export const isSameList = (a: readonly Instance[], b: readonly Instance[]): boolean =>
  a.length === b.length && a.every((instance, at) => instance === b[at]);
