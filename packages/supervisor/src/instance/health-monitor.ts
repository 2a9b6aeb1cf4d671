import type { InstanceHealth } from '@muster/contract';
import { DEADLINES } from '../core/deadlines.ts';
import type { CheckResult, InstanceProbe, ListingState, Location, Say } from '../core/host.ts';
import type { MainLoop } from '../core/main-loop.ts';
import { Notices } from '../core/notices.ts';
import { Poller } from '../core/poll.ts';
import { type ServiceSpec, spellField, takesCalls } from '../core/service-spec.ts';
import { FiniteStateMachine } from '../core/state-machine.ts';
import type { StartTime } from './start-time.ts';

type MonitorState =
  /** The program does not listen yet. */
  | 'locating'
  /** The program listens, or needs no port, and has yet to show that it is ready. */
  | 'proving'
  /** The program replaces one that answers without a server error, and has yet to do as well. */
  | 'comparing'
  /** The program has been ready, and is checked from time to time. */
  | 'watching';

/** What is known of the service's earlier programs. */
type Predecessors = {
  readonly startTime: StartTime;
  /** Whether the program replaces one that answers without a server error. */
  readonly replacesWorking: boolean;
};

/** Finds out when a program is ready, and whether it stays healthy. */
export class HealthMonitor {
  /** The URL at which callers reach the program, once it listens. */
  url: string | undefined;
  /** Whether that URL is unknown only because no registry answers, whose route decides the address. */
  lacksRegistry = false;

  readonly #loop: MainLoop;
  readonly #spec: ServiceSpec;
  readonly #probe: InstanceProbe;
  readonly #notices: Notices;
  readonly #machine: FiniteStateMachine<MonitorState>;
  readonly #locations: Poller<Location>;
  readonly #answers: Poller<CheckResult>;
  readonly #checks: Poller<CheckResult>;
  readonly #startTime: StartTime;
  readonly #startedAtMs: number;
  /** Whether the start has ever waited for the registry, so that its length says nothing of the program. */
  #hasLackedRegistry = false;
  /** Since when the program has answered only with server errors other than 503, while it is compared. */
  #failingSinceMs: number | undefined;
  #hasShownError = false;
  #health: InstanceHealth = 'passing';
  #reason: string | undefined;
  #output: string | undefined;
  #failuresInARow = 0;

  constructor(
    loop: MainLoop,
    spec: ServiceSpec,
    probe: InstanceProbe,
    say: Say,
    { startTime, replacesWorking }: Predecessors,
  ) {
    this.#startTime = startTime;
    this.#loop = loop;
    this.#spec = spec;
    this.#probe = probe;
    this.#notices = new Notices(say);
    this.#locations = new Poller(loop, () => probe.locate());
    this.#answers = new Poller(loop, () => probe.requestAnswer());
    this.#checks = new Poller(loop, () => probe.check());
    this.#startedAtMs = loop.nowMs;
    const proven = replacesWorking ? 'comparing' : 'watching';
    this.#machine = new FiniteStateMachine<MonitorState>(loop, takesCalls(spec) ? 'locating' : 'proving', {
      locating: { next: () => (this.#locate() ? 'proving' : undefined) },
      proving: { next: () => (this.#proveReadiness() ? proven : undefined) },
      comparing: { next: () => (this.#answersWell() ? 'watching' : undefined) },
      watching: { enter: () => this.#noteStartTime(), next: () => void this.#watch() },
    });
  }

  /** Why the program is not ready, or not healthy. */
  get problem(): string | undefined {
    return this.#output ? `${this.#reason}: ${this.#output}` : this.#reason;
  }

  get hasBeenReady(): boolean {
    return this.#machine.state === 'watching';
  }

  /** Whether the program fails its checks, or has taken too long to become ready. */
  get isUnhealthy(): boolean {
    if (this.hasBeenReady) return this.#health === 'critical';
    return this.#hasRun(this.#startTime.findLimitMs(this.#spec));
  }

  /** The program's last answer, if its server errors have lasted too long for a warm-up. It quotes none of the program's output. */
  get regression(): string | undefined {
    if (this.#failingSinceMs === undefined) return undefined;
    const hasLasted = this.#loop.hasReached(this.#failingSinceMs + DEADLINES.restart.errorMs);
    return hasLasted ? (this.#reason ?? 'a server error') : undefined;
  }

  /** Returns what the registry is to say of the program. */
  describe(): ListingState {
    const { url } = this;
    const reason = this.#reason;
    if (this.hasBeenReady) return { status: 'up', url, health: this.#health, reason };

    if (this.isUnhealthy && this.#hasRun(DEADLINES.start.limitMs)) {
      // Calls no longer wait for the program. Its check may be wrong, so callers that have no other instance try it.
      return { status: url ? 'up' : 'down', url, health: 'critical', reason };
    }

    // Each change is an event, so a program that starts as usual gets its URL together with the status `up`.
    const isFailingCheck = this.#failuresInARow > 0 && this.#machine.hasLasted(DEADLINES.start.checkEveryMs);
    if (isFailingCheck) return { status: 'starting', url, health: 'critical', reason };
    return { status: 'starting', url: undefined, health: 'unknown', reason: undefined };
  }

  close(): void {
    this.#loop.remove(this.#machine);
    this.#probe.close();
  }

  #locate(): boolean {
    const location = this.#locations.readLatest(DEADLINES.pollMs);
    if (!location) return false;

    this.lacksRegistry = 'obstacle' in location && location.obstacle === 'registry';
    this.#hasLackedRegistry ||= this.lacksRegistry;
    if ('obstacle' in location) {
      this.#explainWait(location.obstacle, location.reason);
      return false;
    }
    this.url = location.url;
    this.#reason = undefined;
    return true;
  }

  #proveReadiness(): boolean {
    switch (this.#spec.health.readiness) {
      case 'uptime':
        return this.#machine.hasLasted(DEADLINES.start.uptimeMs);
      case 'port':
        return this.#machine.hasLasted(DEADLINES.start.openPortMs);
      case 'answer':
        return this.#hasAnswered();
      case 'check':
        return this.#hasPassedCheck();
    }
  }

  /** gunicorn and Puma open their port before they load the application, which may then fail. */
  #hasAnswered(): boolean {
    const answer = this.#answers.readLatest(DEADLINES.slowPollMs);
    if (answer?.health === 'passing') {
      this.#reason = undefined;
      return true;
    }

    const problem = answer?.reason ?? 'it has not answered a request';
    const advice = `${spellField(this.#spec, 'health')} names another path to ask, and a program that speaks no HTTP needs the scheme tcp`;
    this.#explainWait('program', `its port is open, but that is not enough (${problem}). ${advice}`);
    return false;
  }

  #answersWell(): boolean {
    const answer = this.#answers.readLatest(DEADLINES.slowPollMs);
    if (!answer) return false;

    const isFailing = answer.isServerError === true && answer.health === 'passing';
    if (isFailing && this.#failingSinceMs === undefined) this.#loop.wake();
    this.#failingSinceMs = isFailing ? (this.#failingSinceMs ?? this.#loop.nowMs) : undefined;

    // A program that has shown an error must show a good answer. Otherwise its own check has decided.
    this.#hasShownError ||= answer.isServerError === true;
    const isGood = !answer.isServerError && (answer.health === 'passing' || !this.#hasShownError);
    if (this.#hasShownError) this.#reason = isGood ? undefined : answer.reason;
    return isGood;
  }

  #hasPassedCheck(): boolean {
    const result = this.#checks.takeNew(this.#spec.health.startIntervalMs);
    if (!result) return false;

    this.#record(result);
    if (result.health !== 'critical') return true;

    const outlook = this.url ? 'listens, and gets calls' : 'runs, and is ready';
    this.#notices.sayOnce(`${this.#spec.name} ${outlook} once its check passes: ${this.problem}`, 'check');
    return false;
  }

  #noteStartTime(): void {
    if (!this.#hasLackedRegistry) this.#startTime.lastMs = this.#loop.nowMs - this.#startedAtMs;
  }

  #watch(): void {
    const { readiness, intervalMs } = this.#spec.health;
    if (readiness === 'uptime') return;

    const result = this.#checks.takeNew(intervalMs);
    if (result) this.#record(result);
  }

  #record({ health, reason, output, url }: CheckResult): void {
    this.#failuresInARow = health === 'critical' ? this.#failuresInARow + 1 : 0;
    const isTolerated = health === 'critical' && this.#failuresInARow < this.#spec.health.retries;
    if (isTolerated && this.hasBeenReady) return;

    this.#health = health;
    this.#reason = reason;
    this.#output = output;
    this.url = url ?? this.url;
    this.#loop.wake();
  }

  #explainWait(obstacle: keyof typeof DEADLINES.start.noticeMs, reason: string): void {
    this.#reason = reason;
    const noticeMs = DEADLINES.start.noticeMs[obstacle];
    if (!this.#machine.hasLasted(noticeMs)) return;

    const after = noticeMs > 0 ? `, after ${noticeMs / 1000} s` : '';
    const topic = `${this.#machine.state} ${obstacle}`;
    this.#notices.sayOnce(`${this.#spec.name} is not registered yet${after}: ${reason}`, topic);
  }

  #hasRun(ms: number): boolean {
    return this.#loop.hasReached(this.#startedAtMs + ms);
  }
}
