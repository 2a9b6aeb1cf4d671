/** The pure decisions on the order in which an application's services start and stop. */
import type { ServiceEdge } from '../core/host.ts';
import type { Dependency, ServiceSpec } from '../core/service-spec.ts';
import type { Obstacle, Replica, ReplicaStatus } from './replica.ts';

type Condition = {
  /** A replica with one of these statuses meets the condition. */
  readonly metBy: readonly ReplicaStatus[];
  /** What is said of a service that may still meet it. */
  readonly pending: string;
};

const CONDITIONS: Record<Dependency['condition'], Condition> = {
  service_started: {
    metBy: ['starting', 'serving', 'running', 'unhealthy', 'restarting', 'completed', 'failed'],
    pending: 'has not started yet',
  },
  service_healthy: { metBy: ['serving', 'running'], pending: 'is not healthy yet' },
  service_completed_successfully: { metBy: ['completed'], pending: 'has not completed yet' },
};

/** A replica that has one of these statuses, and does not meet a condition, is not expected to meet it later. */
const FAILURES: Partial<Record<ReplicaStatus, string>> = {
  blocked: 'cannot start',
  unhealthy: 'is unhealthy',
  completed: 'has ended',
  failed: 'has failed',
  stopped: 'is stopped',
};

type ReplicaView = Pick<Replica, 'spec' | 'status'>;

/** Returns what keeps a service from starting, a failure first. A dependency without replicas runs elsewhere, and is no obstacle. */
export function findObstacle(spec: ServiceSpec, replicas: readonly ReplicaView[]): Obstacle | undefined {
  const obstacles = spec.dependsOn.flatMap((dependency) =>
    replicas
      .filter((replica) => replica.spec.key === dependency.key)
      .flatMap((replica) => checkDependency(dependency, replica.status) ?? []),
  );
  return obstacles.find(({ isFailure }) => isFailure) ?? obstacles[0];
}

function checkDependency(
  { key, condition, isRequired }: Dependency,
  status: ReplicaStatus,
): Obstacle | undefined {
  const { metBy, pending } = CONDITIONS[condition];
  if (metBy.includes(status)) return undefined;

  const failure = FAILURES[status];
  if (failure === undefined) return { reason: `${key} ${pending}`, isFailure: false };
  return isRequired ? { reason: `${key} ${failure}`, isFailure: true } : undefined;
}

/** For the key of each service, this has the keys of the services that must have ended before it is stopped. */
export type StopOrder = ReadonlyMap<string, ReadonlySet<string>>;

/**
 * Orders a stop so that a service outlives those that use it. Where services use each other in a cycle, the weakest evidence is
 * left out: `depends_on` counts most, then an upstream, and then the `calls` that the registry has seen.
 */
export function planStopOrder(specs: readonly ServiceSpec[], calls: readonly ServiceEdge[]): StopOrder {
  const uses: readonly ((user: ServiceSpec, used: ServiceSpec) => boolean)[] = [
    (user, used) => user.dependsOn.some(({ key }) => key === used.key),
    (user, used) => user.upstreams.some(({ service }) => service === used.name),
    (user, used) => calls.some(({ from, to }) => from === user.name && to === used.name),
  ];

  const order = new Map(specs.map(({ key }) => [key, new Set<string>()]));
  for (const isUsing of uses) {
    for (const user of specs) {
      for (const used of specs.filter((spec) => isUsing(user, spec))) {
        if (!listAwaited(order, user.key).has(used.key)) order.get(used.key)?.add(user.key);
      }
    }
  }

  // A service also outlives its indirect users, even if the service between them has ended, as a migration has.
  const closure = new Map(specs.map(({ key }) => [key, listAwaited(order, key)]));
  for (const [key, awaited] of closure) awaited.delete(key);
  return closure;
}

/** Returns a service's key, and the keys of all services that it waits for, directly or not. */
function listAwaited(order: StopOrder, key: string): Set<string> {
  const awaited = new Set([key]);
  // Iterating over a set also visits what is added meanwhile.
  for (const next of awaited) for (const user of order.get(next) ?? []) awaited.add(user);
  return awaited;
}
