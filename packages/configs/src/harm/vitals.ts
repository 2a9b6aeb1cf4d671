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
  /** The newest `createRevision` at that time. */
  readonly revision: number;
};

/** What has happened to an instance on trial. One that is `gone` may have expired, or left in good order. */
export type HealthFailure = {
  readonly id: string;
  readonly kind: 'critical' | 'down' | 'restarted' | 'gone';
};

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
  return { trial: entries, peers: countWellPeers(trial, all, revision), revision };
}

/** Lists the instances on trial that were well and no longer are. It lists none if half of the others have fared no better. */
export function findHealthFailures(
  vitals: Vitals,
  trial: ServiceTrial,
  all: readonly Instance[],
): HealthFailure[] {
  if (vitals.peers > 0 && countWellPeers(trial, all, vitals.revision) <= vitals.peers / 2) return [];

  const instances = new Map(all.map((instance) => [instance.id, instance]));
  const taking = new Set(trial.taking);
  return vitals.trial.flatMap(({ id, wasIll, registration }) => {
    const kind = wasIll || taking.has(id) ? undefined : diagnose(instances.get(id), registration);
    return kind ? { id, kind } : [];
  });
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

function countWellPeers(trial: ServiceTrial, all: readonly Instance[], revision: number): number {
  const onTrial = new Set(trial.instances);
  const isWellPeer = (peer: Instance) =>
    !onTrial.has(peer.id) && !isIll(peer) && peer.createRevision <= revision;
  return all.filter(isWellPeer).length;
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
