/** Says which instances a trial should take, and with which others they are compared. */
import type { Instance, TrafficRow } from '@muster/contract';
import type { EvidenceQuestion } from '@muster/registry/evidence';
import { computeSlowStart, isServing } from '@muster/services';
import { sum } from '@muster/verdicts';
import type { ServiceTrial } from './trial.ts';

type InstanceTraffic = Pick<
  TrafficRow,
  'instance' | 'calls' | 'errors' | 'p50Ms' | 'avoided' | 'failingShare'
>;

type ServiceState = {
  readonly instances: readonly Instance[];
  /** The recent calls, by instance. */
  readonly traffic: readonly InstanceTraffic[];
  /** The version of the code that a running canary tries. */
  readonly canary: string | undefined;
  /** Whether the instances that tried the change before have all stopped. Default: false. */
  readonly isDeploying?: boolean;
  readonly wallMs: number;
};

/** Orders instances so that a trial on the first ones shows most. Equal instances keep their order. */
export function rankInstances(
  ids: readonly string[],
  { instances, traffic, canary, isDeploying, wallMs }: ServiceState,
): string[] {
  const byId = new Map(instances.map((instance) => [instance.id, instance]));
  const rows = new Map(traffic.map((row) => [row.instance, row]));
  const versions = Map.groupBy(instances.filter(isServing), getVersion);
  const called = traffic.filter(({ instance, calls }) => instance && calls > 0);
  const meanCalls = sum(called, ({ calls }) => calls) / (called.length || 1);
  const usualErrorRate = findMedian(called.map(({ errors, calls }) => errors / calls));
  const usualMs = findMedian(called.map(({ p50Ms }) => p50Ms ?? 0));

  /** The first merit that differs decides. */
  const listMerits = (instance: Instance, row: InstanceTraffic | undefined) => [
    instance.status === 'up' && instance.health !== 'critical',
    isServing(instance),
    canary === undefined || instance.version !== canary,
    !row?.avoided,
    Boolean(row?.calls),
    !row?.failingShare,
    // A standby has only the checks of its load balancer. A new instance has had little time for calls.
    Boolean(isDeploying) || 2 * (row?.calls ?? 0) >= meanCalls,
    // A deployment would stop the older instances too, and the trial would have to begin yet again.
    isDeploying ? instance.createRevision : 0,
    versions.get(getVersion(instance))?.length ?? 0,
    (row?.errors ?? 0) / (row?.calls || 1) <= usualErrorRate,
    (row?.p50Ms ?? 0) <= usualMs,
    computeSlowStart(instance, wallMs).part === 1,
  ];
  const candidates = ids.map((id) => {
    const instance = byId.get(id);
    return { id, merits: instance ? listMerits(instance, rows.get(id)).map(Number) : [-1] };
  });
  return candidates.sort((a, b) => findDifference(b.merits, a.merits)).map(({ id }) => id);
}

export const findMedian = (values: number[]): number =>
  values.sort((a, b) => a - b)[(values.length - 1) >> 1] ?? 0;

const findDifference = (a: readonly number[], b: readonly number[]) =>
  a.map((merit, at) => merit - (b[at] ?? 0)).find((difference) => difference !== 0) ?? 0;

/** Reports cut a version at this length. */
const getVersion = ({ version = '' }: Instance) => [...version].slice(0, 64).join('');

/** Returns the number of a service's instances that serve, and are not on trial. */
export function countPeers({ instances }: ServiceTrial, all: readonly Instance[]): number {
  const onTrial = new Set(instances);
  return all.filter((instance) => !onTrial.has(instance.id) && isServing(instance)).length;
}

/** Like is compared with like: an instance on trial with the others that run its version of the code. */
export function toQuestion(trial: ServiceTrial, all: readonly Instance[]): EvidenceQuestion {
  const { ns, service, rollout, step, instances, taking, isAnnouncement = false } = trial;
  const onTrial = new Set(instances);
  const versions = new Set(all.filter(({ id }) => onTrial.has(id)).map(getVersion));
  const candidate = {
    instances,
    versions: [...versions],
    isAlone: countPeers(trial, all) === 0,
    isTaking: taking.length > 0,
  };
  return { ns, service, id: rollout, step: String(step), candidate, isAnnouncement };
}
