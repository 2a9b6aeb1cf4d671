import { assert } from '@muster/base';
import type { ReplicaReader } from '../configs/reader.ts';
import { DEADLINES } from '../core/deadlines.ts';
import { describeEnding, type ExitStatus, type Host, type Say } from '../core/host.ts';
import type { MainLoop } from '../core/main-loop.ts';
import { type ServiceSpec, spellField, takesCalls } from '../core/service-spec.ts';
import { FiniteStateMachine } from '../core/state-machine.ts';
import { SupervisedInstance } from '../instance/instance.ts';
import type { DeliveredValues } from '../instance/instance-state.ts';
import type { StartTime } from '../instance/start-time.ts';
import type { Stop } from '../instance/stop.ts';

type ReplicaState =
  /** The current instance has not ended. */
  | 'active'
  /** The program has ended, and is started again after a delay. */
  | 'backingOff'
  /** The delay is over, and the ended instance is deregistered. Its successor may have the same id. */
  | 'renewing'
  /** The program has ended, and is not started again. */
  | 'done'
  | 'stopping'
  | 'stopped';

/** A replica's state in one word, as `musterd ps` shows it. */
export type ReplicaStatus =
  /** The program waits for a dependency, for a configuration, or for its predecessor to end. */
  | 'waiting'
  /** The program cannot start, because a dependency has failed or its login is refused. */
  | 'blocked'
  | 'starting'
  /** The program is ready, and takes calls. */
  | 'serving'
  /** A worker is ready, or a job has not ended yet. */
  | 'running'
  | 'unhealthy'
  /** The program has ended, and will be started again. */
  | 'restarting'
  /** A worker or a job has ended with the status 0. */
  | 'completed'
  /** The program has ended in any other way, and is not started again. */
  | 'failed'
  | 'stopping'
  | 'stopped';

/** What keeps a service from starting. */
export type Obstacle = {
  /** A clause for the user, such as `migrate has failed`. */
  readonly reason: string;
  /** Whether waiting is not expected to help. */
  readonly isFailure: boolean;
};

/** A replica's place in its service. */
type Place = {
  readonly index: number;
  readonly reader: ReplicaReader | undefined;
  readonly startTime: StartTime;
  /** Gets the news that the program has ended, and is not started again. */
  readonly sayEnd: Say;
};

/** Keeps one instance of a service running, by starting its program again after a crash. */
export class Replica {
  readonly spec: ServiceSpec;
  /** The replica's number within its service, from 0. */
  readonly index: number;
  /** The name before each line of the program's output. */
  readonly label: string;
  /** Follows the service's `configs`, if it has any. */
  readonly reader: ReplicaReader | undefined;
  /** The latest instance. */
  instance: SupervisedInstance;
  /** How often the program has been started again. */
  restarts = 0;

  readonly #loop: MainLoop;
  readonly #host: Host;
  readonly #machine: FiniteStateMachine<ReplicaState>;
  readonly #sayEnd: Say;
  #obstacle: Obstacle | undefined;
  /** The start that waits for its values. */
  #start: { readonly replacesWorking: boolean } | undefined;
  #isStopRequested = false;
  #renews = false;
  #delayMs = 0;

  /** Lists the first instance as `starting`. Its program waits for `start`. */
  constructor(loop: MainLoop, host: Host, spec: ServiceSpec, { index, reader, startTime, sayEnd }: Place) {
    this.spec = spec;
    this.index = index;
    this.label = spec.replicas > 1 ? `${spec.key}-${index + 1}` : spec.key;
    this.instance = new SupervisedInstance(loop, host, spec, { label: this.label, startTime });
    this.#loop = loop;
    this.#host = host;
    this.reader = reader;
    this.#sayEnd = sayEnd;
    this.#machine = new FiniteStateMachine<ReplicaState>(loop, 'active', {
      active: { enter: () => this.#startAgain(), next: () => this.#awaitEnd() },
      backingOff: { enter: () => this.#chooseDelay(), next: () => this.#awaitDelay() },
      renewing: { enter: () => this.instance.stop({ cause: 'command' }), next: () => this.#awaitRemoval() },
      done: { enter: () => this.#reportEnd(), next: () => (this.#isStopRequested ? 'stopping' : undefined) },
      stopping: { next: () => (this.instance.state === 'gone' ? 'stopped' : undefined) },
      stopped: {},
    });
  }

  get status(): ReplicaStatus {
    const { instance, spec } = this;
    if (this.#machine.state === 'stopped') return 'stopped';
    if (this.#isStopRequested) return 'stopping';
    if (this.#renews) return 'restarting';
    if (instance.ending) return this.#classifyEnding(instance.ending);

    if (this.#obstacle?.isFailure) return 'blocked';
    if (instance.state === 'pending') return this.restarts > 0 ? 'restarting' : 'waiting';
    if (instance.isUnhealthy) return 'unhealthy';
    if (spec.kind === 'job') return 'running';
    if (!instance.isReady) return 'starting';
    return takesCalls(spec) ? 'serving' : 'running';
  }

  /** Whether the replica has reached its goal: a job has succeeded, and any other program is ready. */
  get isUp(): boolean {
    return this.status === 'completed' || (this.spec.kind !== 'job' && this.instance.isReady);
  }

  /** Whether the program runs, or is to be started again. */
  get isActive(): boolean {
    return this.instance.isRunning || this.status === 'restarting';
  }

  /** Whether something is known to keep the program from starting. */
  get isHeld(): boolean {
    return this.#obstacle !== undefined;
  }

  /** Why the replica is not up, if more is known than its status. */
  get problem(): string | undefined {
    const { ending, problem } = this.instance;
    if (this.isUp || this.#isStopRequested) return undefined;
    return ending ? describeEnding(ending) : (this.#obstacle?.reason ?? problem);
  }

  /** Tells the user and the registry why the program has not been started. */
  hold(obstacle: Obstacle): void {
    const { reason, isFailure } = obstacle;
    if (reason === this.#obstacle?.reason) return;

    this.#obstacle = obstacle;
    this.#host.say(`${this.label} ${isFailure ? 'cannot start' : 'waits'}, because ${reason}`);
    this.instance.announce(isFailure ? reason : undefined);
    this.#loop.wake();
  }

  /** `SupervisedInstance.start` explains `replacesWorking`. It holds only for the first instance, as does the `delivery` of a change. */
  start(replacesWorking = false, delivery?: DeliveredValues): void {
    if (this.#isStopRequested) return;
    this.#obstacle = undefined;
    if (!this.reader || delivery) {
      this.instance.start(replacesWorking, delivery);
      return;
    }

    this.reader.open(this.instance.id);
    this.#start = { replacesWorking };
    this.#loop.wake();
  }

  /** Stops the instance in order, and puts another in its place. */
  renew(): void {
    this.#renews = true;
    this.instance.stop({ cause: 'command' });
  }

  /** Starts the program again at the same address, so that neither the registry nor the callers have to hear of it. */
  relaunch(): void {
    this.#renews = true;
    this.instance.handOver();
  }

  /** Stops the replica for good. Only the first call counts. */
  stop(stop: Stop): void {
    if (this.#isStopRequested) return;
    this.#isStopRequested = true;
    this.instance.cancelHandover();
    this.instance.stop(stop);
    this.#loop.wake();
  }

  #classifyEnding({ status }: ExitStatus): ReplicaStatus {
    const { restart } = this.spec;
    // A bad value must not end a service for good.
    if (this.instance.hasCrashed && this.reader?.hasAlternative(this.instance)) return 'restarting';
    if (restart === 'always' || (restart === 'on-failure' && status !== 0)) return 'restarting';
    if (status !== 0 || takesCalls(this.spec)) return 'failed';
    return this.instance.hasEnded ? 'completed' : 'running';
  }

  #awaitEnd(): ReplicaState | undefined {
    if (this.#isStopRequested) return 'stopping';
    if (this.#renews) return 'renewing';
    this.#awaitValues();
    if (!this.instance.hasEnded) return undefined;
    return this.status === 'restarting' ? 'backingOff' : 'done';
  }

  #awaitValues(): void {
    if (!this.#start) return;
    const choice = this.reader?.chooseStart();
    if (typeof choice === 'string') this.hold({ reason: choice, isFailure: false });
    if (typeof choice !== 'object') return;

    this.start(this.#start.replacesWorking, choice);
    this.#start = undefined;
  }

  #chooseDelay(): void {
    const { firstDelayMs, longestDelayMs, resetMs } = DEADLINES.crash;
    const ranMs = this.#loop.nowMs - (this.instance.startedAtMs ?? 0);
    const isRepeated = this.#delayMs > 0 && ranMs < resetMs;
    this.#delayMs = isRepeated ? Math.min(2 * this.#delayMs, longestDelayMs) : firstDelayMs;
    this.#host.say(`${this.label}: ${this.#describeEnd()}, and starts again in ${this.#delayMs / 1000} s`);
  }

  #awaitDelay(): ReplicaState | undefined {
    if (this.#isStopRequested) return 'stopping';
    const mayBeRepaired = this.reader !== undefined && this.reader.promotedAtMs > this.#machine.sinceMs;
    return mayBeRepaired || this.#machine.hasLasted(this.#delayMs) ? 'renewing' : undefined;
  }

  #awaitRemoval(): ReplicaState | undefined {
    if (this.#isStopRequested) return 'stopping';
    return this.instance.state === 'gone' ? 'active' : undefined;
  }

  #startAgain(): void {
    this.#renews = false;
    this.restarts++;
    const place = { label: this.label, startTime: this.instance.startTime };
    this.instance = new SupervisedInstance(this.#loop, this.#host, this.spec, place, this.instance);
    this.start();
  }

  #reportEnd(): void {
    const hasLeftForeground = this.instance.ending?.status === 0 && takesCalls(this.spec);
    const hint = hasLeftForeground
      ? `. A server must stay in the foreground, and a job needs ${spellField(this.spec, 'job', true)}`
      : '';
    this.#sayEnd(`${this.label}: ${this.#describeEnd()}${hint}`);
  }

  #describeEnd(): string {
    const { ending } = this.instance;
    assert(ending !== undefined, 'an instance that was not stopped ends with its program');
    return ending.status === 0 && !takesCalls(this.spec) ? 'completed' : describeEnding(ending);
  }
}
