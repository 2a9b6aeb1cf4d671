/** Follows the health of a trial's instances. */
import { type Instance, parseDurationMs } from '@muster/contract';
import type { ServiceTrial } from './trial.ts';

/** What is known of a service's instances from earlier in the step. */
export type Vitals = {
  /** The instances on trial. `registration` is the `createRevision` with which one was first seen to be well on the new value. */
  readonly trial: readonly {
    readonly id: string;
    readonly wasIll: boolean;
    readonly registration?: number;
  }[];
  /** The number of the other instances that were well when the step began. */
  readonly peers: number;
  /** The number of the other instances that were ill then. */
  readonly illPeers: number;
  /** The newest `createRevision` at that time. */
  readonly revision: number;
};

/** What has happened to an instance on trial. One that is `gone` may have expired, or left in good order. */
export type HealthFailure = {
  readonly id: string;
  readonly kind: 'critical' | 'down' | 'restarted' | 'gone';
};

type PeerCounts = { readonly well: number; readonly ill: number };

const isIll = ({ health, status }: Instance) => health === 'critical' || status === 'down';

export function noteVitals(known: Vitals | undefined, trial: ServiceTrial, all: readonly Instance[]): Vitals {
  const instances = new Map(all.map((instance) => [instance.id, instance]));
  const noted = new Map(known?.trial.map((entry) => [entry.id, entry]));
  const taking = new Set(trial.taking);
  const entries = trial.instances.map((id) => {
    const instance = instances.get(id);
    const entry = noted.get(id) ?? { id, wasIll: instance !== undefined && isIll(instance) };
    if (taking.has(id) || !instance) return entry;
    return { registration: instance.createRevision, ...entry };
  });
  if (known) return { ...known, trial: entries };

  const revision = all.reduce((newest, { createRevision }) => Math.max(newest, createRevision), 0);
  const { well, ill } = countEarlierPeers(trial, all, revision);
  return { trial: entries, peers: well, illPeers: ill, revision };
}

/** Lists the instances on trial that were well and no longer are. A failure that half of the others share does not count. */
export function findHealthFailures(
  vitals: Vitals,
  trial: ServiceTrial,
  all: readonly Instance[],
): HealthFailure[] {
  const common = listCommonFailures(vitals, countEarlierPeers(trial, all, vitals.revision));
  const instances = new Map(all.map((instance) => [instance.id, instance]));
  const taking = new Set(trial.taking);
  return vitals.trial.flatMap(({ id, wasIll, registration }) => {
    const kind = wasIll || taking.has(id) ? undefined : diagnose(instances.get(id), registration);
    return kind && !common.includes(kind) ? { id, kind } : [];
  });
}

/** Peers leave in every deployment, and a dead one expires at any time. That says nothing about an illness. */
function listCommonFailures(vitals: Vitals, { well, ill }: PeerCounts): HealthFailure['kind'][] {
  const fallenIll = ill - vitals.illPeers;
  if (fallenIll > 0 && fallenIll >= well) return ['critical', 'down', 'gone', 'restarted'];

  return vitals.peers > 0 && well <= vitals.peers / 2 ? ['gone', 'restarted'] : [];
}

function diagnose(
  instance: Instance | undefined,
  registration: number | undefined,
): HealthFailure['kind'] | undefined {
  if (!instance) return 'gone';
  if (instance.status === 'draining' || instance.status === 'maintenance') return undefined;
  if (instance.health === 'critical') return 'critical';
  if (instance.status === 'down') return 'down';
  return instance.createRevision === registration ? undefined : 'restarted';
}

/** Counts the other instances that were registered at `revision` already. */
function countEarlierPeers(trial: ServiceTrial, all: readonly Instance[], revision: number): PeerCounts {
  const onTrial = new Set(trial.instances);
  const peers = all.filter(({ id, createRevision }) => !onTrial.has(id) && createRevision <= revision);
  const ill = peers.filter(isIll).length;
  return { well: peers.length - ill, ill };
}

/** Returns the time that the registry's checks need to find that one of some instances has failed. */
export function measureCheckMs(instances: readonly Instance[]): number {
  const measure = ({ interval = '', timeout = '', failures = 0 }: NonNullable<Instance['check']>) =>
    failures * (parseDurationMs(interval) ?? 0) + (parseDurationMs(timeout) ?? 0);
  return instances.reduce(
    (most, { check, verdict }) => Math.max(most, check && verdict ? measure(check) : 0),
    0,
  );
}
