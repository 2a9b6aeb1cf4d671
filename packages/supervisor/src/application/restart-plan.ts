/** The pure decisions of a restart: whether it is possible, and which replicas it replaces in which order. */
import type { RolloutProgress } from '../core/host.ts';
import { type ServiceSpec, speaksHttp, takesCalls } from '../core/service-spec.ts';
import type { Replica } from './replica.ts';
import { SupervisorError } from './supervisor-error.ts';

export type RestartOptions = {
  /** A new instance has this long to become ready, or a job to end. `StartTime` has the default. */
  readonly timeoutMs?: number | undefined;
  /** The user has asked for a canary, so the restart fails unless the new version has a rollout. A plain restart joins a running rollout too. */
  readonly isCanary?: boolean;
};

/** One step of a restart. */
export type RestartBatch = {
  /** The numbers of the new replicas. */
  readonly indexes: readonly number[];
  /** The replicas that they replace. */
  readonly old: readonly Replica[];
  /** Whether the old programs must have ended before the new ones start. */
  readonly stopsFirst: boolean;
};

/** Returns at least one batch. Programs that can run side by side are replaced one at a time, and all others at once. */
export function planRestart(
  spec: ServiceSpec,
  old: readonly Replica[],
  joinsRollout: boolean,
): RestartBatch[] {
  const indexes = Array.from({ length: spec.replicas }, (_, index) => index);
  const stopsFirst = mustStopFirst(spec, old);
  if (stopsFirst || joinsRollout || indexes.length === 0) return [{ indexes, old, stopsFirst }];

  // The replicas that serve are kept longest, and added numbers come last.
  const queue = old.toSorted((a, b) => Number(a.isUp) - Number(b.isUp)).map(({ index }) => index);
  const order = [...new Set([...queue, ...indexes])].filter((index) => index < spec.replicas);

  // A successor has the number of its predecessor, so that a restart that ends halfway leaves no number twice.
  // The last batch also takes the replicas that get no successor.
  return order.map((index) => {
    const isLast = index === order.at(-1);
    const isReplaced = (replica: Replica) =>
      replica.index === index || (isLast && replica.index >= spec.replicas);
    return { indexes: [index], old: old.filter(isReplaced), stopsFirst };
  });
}

/** A change of the `configs` replaces one replica, and leaves the others. */
export function planChange(old: Replica): RestartBatch[] {
  return [{ indexes: [old.index], old: [old], stopsFirst: changeStopsFirst(old) }];
}

/** Nobody has asked for this replacement, so it takes no risk with a program that may do its work without any calls. */
export function changeStopsFirst(old: Replica): boolean {
  const { spec, instance } = old;
  const mayWorkAlone = instance.isRunning && !instance.url && spec.updateOrder !== 'start-first';
  return mayWorkAlone || mustStopFirst(spec, [old]);
}

/** Programs that have not opened the ports that they were given may listen on the one that the file names now. They get no calls. */
export function mayHoldPort({ port }: ServiceSpec, old: readonly Replica[]): boolean {
  const isUnreached = ({ spec, instance }: Replica) =>
    spec.kind === 'server' && instance.isRunning && !instance.url;
  return port !== undefined && old.length > 0 && old.every(isUnreached);
}

export function mustStopFirst(spec: ServiceSpec, old: readonly Replica[]): boolean {
  const sharesPort = spec.port !== undefined && old.some((replica) => replica.spec.port === spec.port);
  if (sharesPort || mayHoldPort(spec, old) || sharesId(spec, old) || spec.kind === 'job') return true;
  if (spec.updateOrder) return spec.updateOrder === 'stop-first';

  // A single instance that speaks no HTTP may be a database, which would lose data if it ran twice in one folder.
  const wasSingle = old.some((replica) => replica.spec.replicas === 1);
  return !speaksHttp(spec) && spec.replicas === 1 && wasSingle;
}

export function sharesId(spec: ServiceSpec, old: readonly Replica[]): boolean {
  return spec.id !== undefined && old.some((replica) => replica.spec.id === spec.id);
}

/** Returns why `spec` cannot be tried as a canary beside the `old` replicas. */
export function findCanaryMistake(spec: ServiceSpec, old: readonly Replica[]): string | undefined {
  const { version } = spec.fields;
  if (!takesCalls(spec) || spec.replicas === 0)
    return `a canary needs calls to compare, and ${spec.key} takes none: restart it without --canary`;
  if (!version || old.some((replica) => replica.spec.fields.version === version))
    return `a canary needs a version that the old instances lack: give ${spec.key} a new version in the file`;
  if (mustStopFirst(spec, old))
    return 'a canary needs HTTP or gRPC, and a port and an id of its own, and cannot have update_order: stop-first';
  return undefined;
}

/** Whether the restart puts a version in the place of another, so that a rollout may have a say. Lanes have no rollouts. */
export function changesVersion(spec: ServiceSpec, old: readonly Replica[]): boolean {
  const { version, lane } = spec.fields;
  if (!version || lane || !takesCalls(spec) || spec.replicas === 0) return false;
  return old.some((replica) => replica.isActive && replica.spec.fields.version !== version);
}

/** Decides whether the old instances stay until the verdict of the service's `latest` rollout. Throws a `SupervisorError` if that rollout forbids the restart. */
export function decideJoining(
  spec: ServiceSpec,
  old: readonly Replica[],
  latest: RolloutProgress | undefined,
  { isCanary }: RestartOptions,
): boolean {
  const rollout = latest?.version === spec.fields.version ? latest : undefined;
  const refusal = `${spec.key} was not replaced, because`;
  if (rollout?.state === 'rolled-back')
    throw new SupervisorError(`${refusal} ${describeRollback(spec.name, rollout)}`, 'rollback');
  if (isCanary && !rollout)
    throw new SupervisorError(
      `${refusal} its registry has no rollout of ${spec.fields.version}: does your MUSTER_ENDPOINTS name another?`,
    );
  if (rollout?.state !== 'running') return false;

  if (mustStopFirst(spec, old))
    throw new SupervisorError(`${refusal} ${describeLostShare(spec.name, rollout)}`);
  return true;
}

function describeLostShare(service: string, { version, share }: RolloutProgress): string {
  const cause = `its old instances must stop first, and ${version} would then get all their calls instead of the ${share} % of its rollout`;
  return `${cause}. Let two copies run side by side, or give ${version} all calls with \`musterd ctl rollout promote ${service}\``;
}

export function describeRollback(service: string, { version, reason }: RolloutProgress): string {
  const advice = `Give the repair a new version, or try this one again after \`musterd ctl rollout start ${service} ${version}\``;
  return `${version} was rolled back (${reason}). ${advice}`;
}
