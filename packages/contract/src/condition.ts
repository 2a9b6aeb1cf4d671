/** Judges services and instances. The console, `musterd ctl service status` and the alerts all show this judgement. */
import type { Instance, ServiceSummary, TrafficProblem, TrafficRow } from './resources.ts';
import { isServing } from './serving.ts';

/** A state in a word or two, with its colour. */
export type Condition = { readonly tone: 'good' | 'warn' | 'bad' | 'neutral'; readonly state: string };

/** What is known besides the registrations. `isComplete` says that all servers have told their traffic. */
export type Evidence = {
  readonly traffic?: Partial<TrafficRow> | undefined;
  readonly isComplete?: boolean;
  /** Whether a client follows the service, and whether the service's last instance has left on purpose. */
  readonly hasCallers?: boolean;
  readonly wasStopped?: boolean | undefined;
};

/** A service needs attention if its tone is `bad` or `warn`. `summary` is absent if the service has no instance. */
export function judgeService(summary: ServiceSummary | undefined, evidence: Evidence): Condition {
  const { instances = 0, serving = 0, status = {}, health = {}, remote } = summary ?? {};
  const { calls, errors, problems = [] } = evidence.traffic ?? {};
  if (serving === 0 && !remote?.serving) {
    const { draining = 0, maintenance = 0 } = status;
    // An instance that has never passed its check stays `starting`.
    const starting = health.critical ? 0 : (status.starting ?? 0);
    const isPlanned = instances > 0 ? draining + maintenance + starting === instances : evidence.wasStopped;
    if (!isPlanned || errors || problems.length > 0) return { tone: 'bad', state: 'unavailable' };
    return { tone: 'neutral', state: starting ? 'starting' : 'stopped' };
  }
  if (problems.some(({ by }) => by !== 'instance')) return { tone: 'bad', state: 'failing' };
  if (problems.length > 0 || health.critical || health.warning || status.down || status.malformed)
    return { tone: 'warn', state: 'degraded' };
  // Many imported services are not meant to run here.
  if (serving === 0)
    return { tone: instances || calls || evidence.hasCallers ? 'warn' : 'neutral', state: 'on fallback' };
  if (!evidence.isComplete) return { tone: 'neutral', state: 'unknown' };
  return calls ? { tone: 'good', state: 'healthy' } : { tone: 'neutral', state: 'no reports' };
}

/** Returns the one state that matters most. An instance that cannot be called is never `good`. */
export function judgeInstance(instance: Instance, { traffic, isComplete }: Evidence): Condition {
  const { status, health, weight, malformed } = instance;
  if (malformed || status === 'down') return { tone: 'bad', state: malformed ? 'malformed' : status };
  if (status !== 'up') return { tone: status === 'draining' ? 'warn' : 'neutral', state: status };
  if (health === 'critical') return { tone: 'bad', state: health };
  if (!isServing(instance)) return { tone: 'neutral', state: weight === 0 ? 'weight 0' : 'no address' };
  if (traffic?.failingShare) return { tone: 'bad', state: 'failing' };
  if (traffic?.avoided) return { tone: 'warn', state: 'avoided' };
  if (health === 'warning') return { tone: 'warn', state: health };
  return { tone: isComplete ? 'good' : 'neutral', state: 'serving' };
}

const SUBJECTS = { service: 'Service', version: 'Version', operation: 'Operation', instance: 'Instance' };

/** Returns a sentence without its full stop, such as `Version 2.0 has failed 30 % of its calls`. */
export function describeProblem({ by, label, failingShare, avoided }: TrafficProblem): string {
  const failure = failingShare && `has failed ${Math.round(100 * failingShare)}\u00a0% of its calls`;
  return `${SUBJECTS[by]} ${label || '(none)'} ${failure || `is ${avoided}`}`;
}

/** Returns `200×95 503×5`, the most frequent status first. */
export const formatStatuses = ({ statuses = {} }: TrafficRow): string =>
  Object.entries(statuses)
    .sort((a, b) => b[1] - a[1])
    .map(([status, count]) => `${status}×${count}`)
    .join(' ');
