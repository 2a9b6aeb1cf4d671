/** The states of services and instances as people see them, and the words for them. */
import type {
  Instance,
  RegistryEvent,
  ServiceSummary,
  StillCalled,
  TrafficProblem,
  TrafficRow,
} from '@muster/contract';
import { isRunning, isServing } from '../instance/serving.ts';

/** Up to this share of the calls may fail in a healthy service. */
export const TOLERATED_ERROR_SHARE = 0.05;

/** Says how good a state is, which decides its colour. */
export type Tone = 'good' | 'warn' | 'bad' | 'neutral';

/** A state in a word or two, with its colour. The console, `musterd ctl service status` and the alerts all show these states. */
export type Condition = { readonly tone: Tone; readonly state: string };

/** What is known besides the registrations. `isComplete` says that all servers have told their traffic. */
export type StatusFacts = {
  readonly traffic?: Partial<TrafficRow> | undefined;
  readonly isComplete?: boolean;
  /** Whether a client follows the service, and whether the service's last instance has left on purpose. */
  readonly hasCallers?: boolean;
  readonly wasStopped?: boolean | undefined;
  /** The result of `findCrash`. Neither the drain of the crashed instance nor the start of its successor is a recovery. */
  readonly crash?: RegistryEvent | undefined;
};

/** A service needs attention if its tone is `bad` or `warn`. `summary` is absent if the service has no instance. */
export function classifyService(summary: ServiceSummary | undefined, evidence: StatusFacts): Condition {
  const { instances = 0, serving = 0, running = 0, status = {}, health = {}, remote } = summary ?? {};
  const { calls, errors, problems = [] } = evidence.traffic ?? {};
  const isCallable = serving > 0 || Boolean(remote?.serving);
  const isRestarting = Boolean(evidence.crash && (status.starting || status.draining));
  if (!isCallable && (errors || problems.length > 0)) return { tone: 'bad', state: 'unavailable' };

  if (!isCallable && running === 0) {
    const { draining = 0, maintenance = 0 } = status;
    // An instance that has never passed its check stays `starting`.
    const starting = health.critical ? 0 : (status.starting ?? 0);
    const isPlanned = instances > 0 ? draining + maintenance + starting === instances : evidence.wasStopped;
    if (!isPlanned || isRestarting) return { tone: 'bad', state: 'unavailable' };
    return { tone: 'neutral', state: starting ? 'starting' : 'stopped' };
  }

  if (problems.some(({ by }) => by !== 'instance')) return { tone: 'bad', state: 'failing' };
  const hasSickInstance = health.critical || health.warning || status.down || status.malformed;
  if (problems.length > 0 || hasSickInstance || isRestarting) return { tone: 'warn', state: 'degraded' };
  if (!isCallable) return { tone: 'neutral', state: 'running' };

  // Many imported services are not meant to run here.
  if (serving === 0)
    return { tone: instances || calls || evidence.hasCallers ? 'warn' : 'neutral', state: 'on fallback' };
  if (!evidence.isComplete) return { tone: 'neutral', state: 'unknown' };
  if (hasManyErrors(evidence.traffic)) return { tone: 'neutral', state: 'recent errors' };
  if (isPlainTcp(evidence.traffic)) return { tone: 'neutral', state: 'reachable' };
  return calls ? { tone: 'good', state: 'healthy' } : { tone: 'neutral', state: 'no reports' };
}

/** Returns the one state that matters most. An instance that cannot be called is never `good`. */
export function classifyInstance(instance: Instance, { traffic, isComplete }: StatusFacts): Condition {
  const { status, health, weight, malformed } = instance;
  if (malformed || status === 'down') return { tone: 'bad', state: malformed ? 'malformed' : status };
  if (status !== 'up') return { tone: status === 'draining' ? 'warn' : 'neutral', state: status };
  if (health === 'critical') return { tone: 'bad', state: health };
  if (isRunning(instance))
    return health === 'warning' ? { tone: 'warn', state: health } : { tone: 'neutral', state: 'running' };
  if (!isServing(instance)) return { tone: 'neutral', state: weight === 0 ? 'weight 0' : 'no address' };
  if (traffic?.failingShare) return { tone: 'bad', state: 'failing' };
  if (traffic?.avoided) return { tone: 'warn', state: 'avoided' };
  if (health === 'warning') return { tone: 'warn', state: health };

  const areErrorsKnown = isComplete && !isPlainTcp(traffic) && !instance.url?.startsWith('tcp:');
  return { tone: areErrorsKnown && !hasManyErrors(traffic) ? 'good' : 'neutral', state: 'serving' };
}

/** Errors that have ended, or are too few to prove a failure, are still no sign of health. */
const hasManyErrors = ({ calls = 0, errors = 0 }: StatusFacts['traffic'] = {}): boolean =>
  errors > TOLERATED_ERROR_SHARE * calls;

/** Whether a row counts connections of plain TCP. Its `errors` then lack whatever the server has refused in its own protocol. */
export const isPlainTcp = (traffic: StatusFacts['traffic']): boolean => Boolean(traffic?.statuses?.connected);

/** Says what is known of plain TCP, without a full stop at the end. */
export function describeConnections({ calls, errors }: TrafficRow): string {
  const connections = calls === 1 ? '1 connection' : `${calls} connections`;
  const failures = errors > 0 ? `, of which ${errors} failed` : '';
  return `${connections}${failures}. Errors inside plain TCP cannot be seen`;
}

const SUBJECTS = { service: 'Service', version: 'Version', operation: 'Operation', instance: 'Instance' };

/** Returns a sentence without its full stop, such as `Version 2.0 has failed 30 % of its calls`. */
export function describeProblem({ by, label, failingShare, avoided, unlistedUrl }: TrafficProblem): string {
  if (unlistedUrl && !failingShare)
    return `Instance ${label} has got calls at ${unlistedUrl} while it was not listed`;

  const failure =
    failingShare && `has failed ${Math.round(100 * failingShare) || 'under 1'}\u00a0% of its calls`;
  return `${SUBJECTS[by]} ${label || '(none)'} ${failure || `is ${avoided}`}`;
}

/** Returns `200×95 503×5`, the most frequent status first. */
export const formatStatuses = ({ statuses = {} }: TrafficRow): string =>
  Object.entries(statuses)
    .sort((a, b) => b[1] - a[1])
    .map(([status, count]) => `${status}×${count}`)
    .join(' ');

const STILL_CALLED_WHY = {
  'last resort': 'no other instance works',
  sessions: 'sessions stay with it',
} as const satisfies Record<StillCalled['reason'], string>;

/** Says why a draining instance still gets calls, without a full stop, or returns `undefined` if no caller has reported that. */
export function explainStillCalled(all: readonly StillCalled[] | undefined, id: string): string | undefined {
  const reasons = (all ?? [])
    .filter(({ instance }) => instance === id)
    .map(({ callers, reason }) => {
      const who = callers === 1 ? '1 caller still calls' : `${callers} callers still call`;
      return `${who} ${id}, because ${STILL_CALLED_WHY[reason]}`;
    });
  return reasons.join('; ') || undefined;
}
