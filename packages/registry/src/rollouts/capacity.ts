import { computeSlowStart, type Instance, isServing } from '@muster/contract';
import { sum } from './comparison.ts';

/** The serving instances of a rollout's new version. */
export type Capacity = {
  /** The number of instances that have their full weight. */
  readonly warm: number;
  /** The number of instances in slow start. */
  readonly warming: number;
  /** The time since the oldest warm instance began to serve. */
  readonly uptimeSeconds: number;
  /** The same for the serving instances of the other versions, or `undefined` if there is none. */
  readonly baselineUptimeSeconds: number | undefined;
  /** The warm instances' part of the weight, beside the instances of the other versions. */
  readonly percent: number;
};

export function measureCapacity(version: string, instances: readonly Instance[], wallMs: number): Capacity {
  const serving = instances.filter(isServing);
  const fresh = serving.filter((instance) => instance.version === version);
  const old = serving.filter((instance) => instance.version !== version);
  const warm = fresh.filter((instance) => computeSlowStart(instance, wallMs).part === 1);

  const findStartMs = ({ servingSince, registeredAt }: Instance) =>
    Date.parse(servingSince ?? registeredAt ?? '') || 0;
  const measureUptime = (some: readonly Instance[]) =>
    some.reduce((ms, instance) => Math.max(ms, wallMs - findStartMs(instance)), 0) / 1000;
  const weigh = (some: readonly Instance[]) => sum(some, ({ weight }) => weight);
  return {
    warm: warm.length,
    warming: fresh.length - warm.length,
    uptimeSeconds: measureUptime(warm),
    baselineUptimeSeconds: old.length > 0 ? measureUptime(old) : undefined,
    percent: (100 * weigh(warm)) / (weigh([...warm, ...old]) || 1),
  };
}
