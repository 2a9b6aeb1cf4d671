import type { Instance } from '@muster/contract';
import { computeSlowStart, isServing } from '@muster/services';
import { sum } from '@muster/verdicts';

/** The serving instances of a rollout's new version. */
export type Capacity = {
  /** The number of instances that have their full weight. */
  readonly warm: number;
  /** The number of instances in slow start. */
  readonly warming: number;
  /** The time since the oldest warm instance began to serve. */
  readonly uptimeSeconds: number;
  /** The time since the newest warm instance began to serve, or `Infinity` if there is none. */
  readonly newestUptimeSeconds: number;
  /** The time since the oldest serving instance of another version began to serve, or `undefined` if there is none. */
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
  const measureUptime = (instance: Instance) => (wallMs - findStartMs(instance)) / 1000;
  const findLongestUptime = (some: readonly Instance[]) =>
    some.reduce((longest, instance) => Math.max(longest, measureUptime(instance)), 0);
  const findShortestUptime = (some: readonly Instance[]) =>
    some.reduce((shortest, instance) => Math.min(shortest, measureUptime(instance)), Infinity);
  const weigh = (some: readonly Instance[]) => sum(some, ({ weight }) => weight);
  return {
    warm: warm.length,
    warming: fresh.length - warm.length,
    uptimeSeconds: findLongestUptime(warm),
    newestUptimeSeconds: findShortestUptime(warm),
    baselineUptimeSeconds: old.length > 0 ? findLongestUptime(old) : undefined,
    percent: (100 * weigh(warm)) / (weigh([...warm, ...old]) || 1),
  };
}
