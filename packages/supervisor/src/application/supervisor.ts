import { DEADLINES } from '../core/deadlines.ts';
import type { Host, Say, ServiceEdge } from '../core/host.ts';
import type { MainLoop, Task } from '../core/main-loop.ts';
import type { ServiceSpec } from '../core/service-spec.ts';
import { FiniteStateMachine } from '../core/state-machine.ts';
import type { Stop } from '../instance/stop.ts';
import { Changes } from './changes.ts';
import { findObstacle, planStopOrder, type StopOrder } from './order.ts';
import type { Replica } from './replica.ts';
import { checkPortFree, haveStopped, listCut, ReplicaSet } from './replica-set.ts';
import { Restart } from './restart.ts';
import { findCanaryMistake, type RestartOptions } from './restart-plan.ts';
import { SupervisorError } from './supervisor-error.ts';

type SupervisorState =
  /** Each program is started when its dependencies allow, and commands are taken. */
  | 'running'
  /** A shutdown has begun, and the registry is asked who calls whom. */
  | 'orderingStop'
  /** Each service is stopped when the services that use it have ended. */
  | 'stopping'
  | 'stopped';

/**
 * Runs the services of an application. Its commands reject with a `SupervisorError`, or with an error of the host. Those that stop
 * programs resolve with the labels of the replicas whose connections were still in use.
 */
export class Supervisor {
  readonly #loop: MainLoop;
  readonly #host: Host;
  readonly #replicas: ReplicaSet;
  readonly #changes: Changes;
  readonly #machine: FiniteStateMachine<SupervisorState>;
  /** The replicas of `start` whose programs have not been started yet. */
  readonly #waiting = new Set<Replica>();
  /** The latest restart of each service, by its key. */
  readonly #restarts = new Map<string, Restart>();
  #areAllAnnounced = false;
  #shutdown: Stop | undefined;
  #calls: Task<readonly ServiceEdge[]> | undefined;
  #stopOrder: StopOrder = new Map();

  constructor(loop: MainLoop, host: Host) {
    this.#loop = loop;
    this.#host = host;
    this.#replicas = new ReplicaSet(loop, host, host.say);
    this.#changes = new Changes(
      loop,
      host,
      this.#replicas,
      (key) => this.#restarts.get(key)?.allowsChanges === false,
    );
    this.#machine = new FiniteStateMachine<SupervisorState>(loop, 'running', {
      running: { next: () => this.#run() },
      orderingStop: { enter: () => this.#askForCalls(), next: () => this.#awaitCalls() },
      stopping: { enter: () => this.#planStop(), next: () => this.#stopInOrder() },
      stopped: {},
    });
  }

  get replicas(): readonly Replica[] {
    return this.#replicas.all;
  }

  get isShuttingDown(): boolean {
    return this.#shutdown !== undefined;
  }

  /** Whether every program has ended by itself, or cannot start. A service that the user has stopped may be wanted again. */
  get hasNothingLeftToRun(): boolean {
    const isOver = ({ status, instance }: Replica) =>
      status === 'blocked' || (instance.hasEnded && (status === 'completed' || status === 'failed'));
    return this.replicas.length > 0 && this.replicas.every(isOver) && !this.#isAnyRestarting();
  }

  /**
   * Lists all instances as `starting`, and lets their programs start. A service that cannot be prepared, as when its login is refused,
   * is blocked until its restart. If this rejects, it has started no program. Call it once.
   */
  async start(specs: readonly ServiceSpec[]): Promise<void> {
    const prepare = (spec: ServiceSpec) => this.#host.registry.prepare(spec).catch((error: Error) => error);
    const refusals = await Promise.all(specs.map(prepare));
    await Promise.all(specs.map((spec) => checkPortFree(this.#host, spec)));
    this.#refuseDuringShutdown();

    for (const [position, spec] of specs.entries()) {
      const refusal = refusals[position];
      for (let index = 0; index < spec.replicas; index++) {
        const replica = this.#replicas.add(spec, index);
        if (refusal) replica.hold({ reason: refusal.message, isFailure: true });
        else this.#waiting.add(replica);
      }
    }
  }

  /** Throws what `restart` would reject with before it has asked the registry anything. */
  checkRestart(spec: ServiceSpec, { isCanary }: RestartOptions): void {
    this.#refuseDuringShutdown();
    if (this.#isRestarting(spec.key)) {
      const advice = `wait until that has ended, or end it with \`musterd stop ${spec.key}\``;
      throw new SupervisorError(`${spec.key} is being restarted already: ${advice}`);
    }

    const mistake = isCanary && findCanaryMistake(spec, this.#replicas.list(spec.key));
    if (mistake) throw new SupervisorError(mistake, 'mistake');
  }

  /** Replaces the replicas of a service, or starts it if it has none. It resolves when the new ones work and the old ones are gone. */
  async restart(spec: ServiceSpec, options: RestartOptions, say: Say): Promise<string[]> {
    this.checkRestart(spec, options);
    let restart = await this.#replace(spec, options, say);
    const { isCancelled, culprit } = restart;
    const isRetried = !isCancelled && !options.isCanary && culprit?.delivery.isUnproven && !this.#shutdown;
    if (isRetried) {
      say(`${spec.key} is tried again, with the last configuration that has worked`);
      restart = await this.#replace(spec, options, say);
    }

    // New code may work with values that the old code has failed with. And if both attempts have failed, the values were not the cause.
    const isFresh = isRetried ? restart.error : !restart.error;
    if (isFresh) this.#replicas.getFailures(spec.key).forgive();
    this.#loop.wake();
    if (restart.error) throw restart.error;
    return [...restart.cut];
  }

  /** Stops one service, which stays among the replicas until its next restart. With `hasSuccessor`, its calls wait meanwhile. */
  async stop(key: string, hasSuccessor = false): Promise<string[]> {
    this.#refuseDuringShutdown();
    const restart = this.#restarts.get(key);
    restart?.cancel('it was stopped');
    this.#changes.cancel(key);

    const replicas = this.#listUnstopped().filter(({ spec }) => spec.key === key);
    for (const replica of replicas) replica.stop({ cause: 'command', hasSuccessor });
    await this.#loop.waitUntil(
      () => haveStopped(replicas) && restart?.isDone !== false && !this.#changes.isChanging(key),
    );
    return listCut(replicas);
  }

  /** Stops all services, each after the services that use it. It never rejects. */
  async shutDown(stop: Stop): Promise<string[]> {
    const replicas = this.#listUnstopped();
    this.#shutdown ??= stop;
    for (const restart of this.#restarts.values()) restart.cancel('musterd up is stopping');
    this.#changes.close();
    this.#stopIdleReplicas();
    await this.#loop.waitUntil(() => this.#machine.state === 'stopped');
    return listCut(replicas);
  }

  /** Acts on a second Ctrl-C: all programs are signalled at once, and their grace periods are cut short. */
  hurry(): void {
    void this.shutDown({ cause: 'interrupt' });
    for (const replica of this.replicas) {
      replica.stop(this.#shutdown as Stop);
      replica.instance.hurry('SIGINT');
    }
  }

  async #replace(spec: ServiceSpec, options: RestartOptions, say: Say): Promise<Restart> {
    const isChanging = () => this.#changes.isChanging(spec.key);
    const restart = new Restart(
      this.#loop,
      this.#host,
      this.#replicas,
      spec,
      { ...options, isChanging },
      say,
    );
    this.#restarts.set(spec.key, restart);
    await this.#loop.waitUntil(() => restart.isDone);
    return restart;
  }

  #run(): SupervisorState | undefined {
    if (this.#shutdown) return 'orderingStop';
    if (this.#waiting.size === 0) return undefined;

    // A call waits only for a service that is listed, and a program may call another at once.
    this.#areAllAnnounced ||= [...this.#waiting].every(({ instance }) => instance.isAnnounced);
    if (this.#areAllAnnounced) for (const replica of this.#waiting) this.#startIfAllowed(replica);
    return undefined;
  }

  #startIfAllowed(replica: Replica): void {
    if (replica.instance.hasEnded) {
      this.#waiting.delete(replica);
      return;
    }
    if (this.#isRestarting(replica.spec.key)) return;

    const obstacle = findObstacle(replica.spec, this.replicas);
    if (obstacle) {
      replica.hold(obstacle);
      return;
    }
    this.#waiting.delete(replica);
    replica.start();
  }

  #askForCalls(): void {
    this.#calls = this.#loop.track(this.#host.registry.listCalls());
  }

  #awaitCalls(): SupervisorState | undefined {
    this.#stopIdleReplicas();
    return this.#calls?.isDone || this.#machine.hasLasted(DEADLINES.stop.listCallsMs)
      ? 'stopping'
      : undefined;
  }

  #planStop(): void {
    const specs = new Set(this.replicas.map(({ spec }) => spec));
    this.#stopOrder = planStopOrder([...specs], this.#calls?.value ?? []);
  }

  #stopInOrder(): SupervisorState | undefined {
    this.#stopIdleReplicas();
    for (const replica of this.replicas) {
      if (!replica.instance.isRunning || this.#isStillUsed(replica)) continue;
      this.#host.registry.disconnect(replica.spec);
      replica.stop(this.#shutdown as Stop);
    }
    return haveStopped(this.replicas) && !this.#isAnyRestarting() ? 'stopped' : undefined;
  }

  /** No program starts during a shutdown, so a replica without a running program does not wait for its users. */
  #stopIdleReplicas(): void {
    for (const replica of this.replicas)
      if (!replica.instance.isRunning) replica.stop(this.#shutdown as Stop);
  }

  #listUnstopped(): Replica[] {
    return this.replicas.filter(({ status }) => status !== 'stopped');
  }

  #isStillUsed(used: Replica): boolean {
    const users = this.#stopOrder.get(used.spec.key);
    return this.replicas.some(({ spec, instance }) => users?.has(spec.key) && !instance.hasEnded);
  }

  #isRestarting(key: string): boolean {
    return this.#restarts.get(key)?.isDone === false;
  }

  #isAnyRestarting(): boolean {
    return this.#changes.isAnyChanging || [...this.#restarts.values()].some(({ isDone }) => !isDone);
  }

  #refuseDuringShutdown(): void {
    if (this.#shutdown) throw new SupervisorError('musterd up is stopping');
  }
}
