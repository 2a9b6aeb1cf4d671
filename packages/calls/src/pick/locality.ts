import type { Chance } from '@muster/base';
import type { Target } from './outlier-detection.ts';
import { WeightedSet } from './weighted-set.ts';

export type Locality = {
  /** `local` holds the serving instances in the client's zone, and `remote` holds the other serving instances. */
  readonly local: WeightedSet | undefined;
  readonly remote: WeightedSet | undefined;
  /** The fraction of requests that stays in the client's zone. */
  readonly localRatio: number;
};

/**
 * Assumes that clients are spread evenly over the zones. The client's zone gets all requests if it has its share of the
 * service's weight. Otherwise the excess spills over to the other zones.
 */
export function splitByZone(
  serving: readonly Target[],
  callable: readonly Target[],
  zone: string | undefined,
): Locality {
  const isLocal = ({ instance }: Target) => zone !== undefined && instance.zone === zone;
  const local = new WeightedSet(serving.filter(isLocal));
  const remote = new WeightedSet(serving.filter((target) => !isLocal(target)));
  if (local.targets.length === 0) return { local: undefined, remote, localRatio: 0 };
  if (remote.targets.length === 0) return { local, remote: undefined, localRatio: 1 };
  const zones = new Set(callable.map(({ instance }) => instance.zone)).size;
  const localRatio = Math.min(1, (local.total / (local.total + remote.total)) * zones);
  return { local, remote, localRatio };
}

export function pickLocality({ local, remote, localRatio }: Locality, chance: Chance): WeightedSet {
  const stays = remote === undefined || (local !== undefined && chance.float() < localRatio);
  return (stays ? local : remote) as WeightedSet;
}
