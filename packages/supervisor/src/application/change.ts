import type { ReplicaReader } from '../configs/reader.ts';
import { canReload, Reload } from '../configs/reload.ts';
import { describeVersions, hasTrial, haveSameTexts, listChanged } from '../configs/values.ts';
import { DEADLINES } from '../core/deadlines.ts';
import type { ChangeLock, ConfigValues, FailedAttempt, Host } from '../core/host.ts';
import type { MainLoop, Task } from '../core/main-loop.ts';
import { Notices } from '../core/notices.ts';
import { Poller } from '../core/poll.ts';
import { FiniteStateMachine } from '../core/state-machine.ts';
import type { SupervisedInstance } from '../instance/instance.ts';
import type { Replica } from './replica.ts';
import type { ReplicaSet } from './replica-set.ts';
import { Restart } from './restart.ts';
import { changeStopsFirst } from './restart-plan.ts';

type ChangeState =
  /** The change may interrupt the program, so it waits until no other host changes the service. Nothing has changed yet. */
  | 'queueing'
  /** The program gets new files. */
  | 'reloading'
  /** The instance is replaced by one with the new values. */
  | 'replacing'
  /** The program leaves a trial while the registry could not list a successor, so it starts again in its place. */
  | 'relaunching'
  /** A reload has broken the program, which is replaced as after a crash. */
  | 'repairing'
  /** The change has failed, and the other hosts wait until this replica serves again. */
  | 'recovering'
  /** The lock is released. */
  | 'leaving'
  | 'done';

/** Gives one replica new values of its `configs`. */
export class Reconfiguration {
  readonly reader: ReplicaReader;

  readonly #loop: MainLoop;
  readonly #host: Host;
  readonly #replicas: ReplicaSet;
  readonly #replica: Replica;
  readonly #notices: Notices;
  readonly #machine: FiniteStateMachine<ChangeState>;
  readonly #lock: ChangeLock | undefined;
  /** The attempts that have failed on any host. */
  readonly #failedAttempts: Task<readonly FailedAttempt[]> | undefined;
  /** Whether the registry takes instances. Only the way back from a trial asks. */
  readonly #registry: Poller<{ readonly isUsable: boolean }>;
  #values: ConfigValues;
  #instance: SupervisedInstance;
  #before: ConfigValues = [];
  #reload: Reload | undefined;
  #restart: Restart | undefined;
  #farewell: Task | undefined;
  #hasFailed = false;
  #isCancelled = false;

  /** `values` are those that `reader.findDue` has returned. */
  constructor(loop: MainLoop, host: Host, replicas: ReplicaSet, replica: Replica, values: ConfigValues) {
    this.reader = replica.reader as ReplicaReader;
    this.#loop = loop;
    this.#host = host;
    this.#replicas = replicas;
    this.#replica = replica;
    this.#instance = replica.instance;
    this.#values = values;
    this.#notices = new Notices(host.say);

    const mayInterrupt = canReload(replica.instance, values) || changeStopsFirst(replica);
    this.#lock = mayInterrupt ? host.registry.requestChangeLock(replica.spec) : undefined;
    this.#failedAttempts = this.#lock && loop.track(this.#lock.granted);
    this.#registry = new Poller(loop, async () => ({
      isUsable: await host.registry.takesInstances(replica.spec),
    }));
    this.#machine = new FiniteStateMachine<ChangeState>(loop, 'queueing', {
      queueing: { next: () => this.#awaitLock() },
      reloading: { enter: () => this.#startReload(), next: () => this.#awaitReload() },
      replacing: { enter: () => this.#startReplacement(), next: () => this.#awaitReplacement() },
      relaunching: { enter: () => this.#relaunch(), next: () => this.#awaitRelaunch() },
      repairing: { enter: () => this.#replace(undefined), next: () => this.#awaitRepair() },
      recovering: { next: () => this.#awaitRecovery() },
      leaving: { enter: () => this.#releaseLock(), next: () => this.#awaitFarewell() },
      done: {},
    });
  }

  get isDone(): boolean {
    return this.#machine.state === 'done';
  }

  /** Whether the replica is between its old and its new values. */
  get isUnderWay(): boolean {
    const { state } = this.#machine;
    return state === 'reloading' || state === 'replacing' || state === 'relaunching' || state === 'repairing';
  }

  /** Ends the change if it still waits for the lock. */
  yield(): void {
    if (this.#machine.state === 'queueing' && !this.#isCancelled) this.cancel();
  }

  /** Ends the change without starting or stopping another program. The caller stops the service's replicas. */
  cancel(): void {
    this.#isCancelled = true;
    this.#reload?.cancel();
    this.#restart?.cancel('it was stopped');
    this.#loop.wake();
  }

  get #changed(): ConfigValues {
    return listChanged(this.#values, this.#before);
  }

  get #startTimeoutMs(): number {
    return this.#instance.startTime.findTimeoutMs(this.#replica.spec);
  }

  #awaitLock(): ChangeState | undefined {
    const { instance, label } = this.#replica;
    const isCurrent = this.#replicas.findCurrent(this.reader) === this.#replica;
    const values = isCurrent && !this.#isCancelled ? this.reader.findDue(instance) : undefined;
    if (!values) return 'leaving';

    const isOnItsOwn = this.#mustRetreatAlone(instance, values);
    if (isOnItsOwn === undefined) return undefined;
    if (this.#failedAttempts?.isDone === false && !isOnItsOwn) {
      if (this.#machine.hasLasted(DEADLINES.start.noticeMs.registry))
        this.#notices.sayOnce(`${label} waits with a change, until no other host changes its instance`);
      return undefined;
    }

    this.#values = values;
    this.#instance = instance;
    this.#before = instance.delivery.values;
    if (isOnItsOwn) return canReload(instance, values) ? 'reloading' : 'relaunching';
    if (this.#failedAttempts?.error)
      this.#host.say(
        `${label} cannot wait for its turn among the hosts: ${this.#failedAttempts.error.message}`,
      );

    if (this.#heedFailures()) return 'leaving';
    return this.#lock && canReload(instance, values) ? 'reloading' : 'replacing';
  }

  /** Tells whether the program leaves a trial while the registry can give it neither the lock nor a new entry. Returns `undefined` until that is known. */
  #mustRetreatAlone({ isRunning, delivery }: SupervisedInstance, values: ConfigValues): boolean | undefined {
    if (!isRunning || !hasTrial(delivery.values) || hasTrial(values)) return false;

    const registry = this.#registry.readLatest(DEADLINES.config.registryMs);
    return registry && !registry.isUsable;
  }

  #relaunch(): void {
    this.#host.say(
      `${this.#replica.label} starts again in its place, to take ${describeVersions(this.#changed)}`,
    );
    this.#replica.relaunch();
  }

  #awaitRelaunch(): ChangeState | undefined {
    const { instance, isUp, isHeld } = this.#replica;
    const isOver = isUp || isHeld || instance.awaitsRegistry || this.#isCancelled;
    return isOver || this.#machine.hasLasted(this.#startTimeoutMs) ? 'leaving' : undefined;
  }

  /** Refuses the values and returns true if they have failed with the same code on any host, have not worked here, and this instance has something to lose. */
  #heedFailures(): boolean {
    const instance = this.#instance;
    if (!instance.isReady || haveSameTexts(this.#values, this.reader.history.working)) return false;

    const versions = this.#values.map((value) => value.versions);
    const isRepeated = ({ code, suspects }: FailedAttempt) =>
      code === instance.spec.fields.version && suspects.every((suspect) => versions.includes(suspect));
    const attempt = this.#failedAttempts?.value?.find(isRepeated);
    if (!attempt) return false;

    const suspects = this.#changed.filter((value) => attempt.suspects.includes(value.versions));
    if (suspects.length === 0) return false;

    const reason = 'an instance has failed with it before';
    this.reader.giveUp(instance, this.#values, suspects, { state: 'refused', reason });
    return true;
  }

  #startReload(): void {
    this.#host.say(`${this.#replica.label} is reloaded with ${describeVersions(this.#changed)}`);
    this.#reload = new Reload(this.#loop, this.#instance, this.#values);
  }

  #awaitReload(): ChangeState | undefined {
    const { fault, isDone, isBroken, isIgnored } = this.#reload as Reload;
    // The values that end a trial are not at fault, and the program must not keep those of the trial.
    const isStuck = isIgnored && hasTrial(this.#before) && !hasTrial(this.#values);
    if (fault !== undefined && !isStuck) this.#fail(fault);
    if (!isDone) return undefined;

    if (isStuck && !this.#isCancelled) return this.#chooseWayBack();
    if (!this.#hasFailed || this.#isCancelled) return 'leaving';
    return isBroken ? 'repairing' : 'recovering';
  }

  /** The wait for the program was long, so other values may be due by now. */
  #chooseWayBack(): ChangeState | undefined {
    const due = this.reader.findDue(this.#instance);
    if (!due || !haveSameTexts(due, this.#values)) return 'leaving';

    const isOnItsOwn = this.#mustRetreatAlone(this.#instance, due);
    if (isOnItsOwn === undefined) return undefined;
    return isOnItsOwn ? 'relaunching' : 'replacing';
  }

  #startReplacement(): void {
    const step = this.#instance.isRunning ? 'is replaced, to take' : 'starts with';
    this.#host.say(`${this.#replica.label} ${step} ${describeVersions(this.#changed)}`);
    this.#replace(this.#values);
  }

  /** Without `values`, the successor gets those of any other start. */
  #replace(values: ConfigValues | undefined): void {
    const { spec } = this.#replica;
    const change = { old: this.#replica, delivery: values && { values, isUnproven: true } };
    this.#restart = new Restart(this.#loop, this.#host, this.#replicas, spec, { change }, this.#host.say);
  }

  #awaitReplacement(): ChangeState | undefined {
    const restart = this.#restart as Restart;
    if (restart.harm) this.#fail(restart.harm);
    else if (this.reader.isWithdrawn(this.#values, this.#before)) restart.abandon();
    else if (this.#mustRetreatAlone(this.#instance, this.#values)) restart.abandon();

    // The old instance may take half a minute to end, and a value that was rolled back must not get calls for so long.
    if (!restart.isDone && !restart.isHandedOver) return undefined;
    return restart.error ? 'recovering' : 'leaving';
  }

  #awaitRepair(): ChangeState | undefined {
    return this.#restart?.isDone ? 'recovering' : undefined;
  }

  #awaitRecovery(): ChangeState | undefined {
    const replica = this.#replicas.findCurrent(this.reader);
    const isOver = !replica || replica.isUp || replica.isHeld;
    if (isOver || this.#isCancelled || !this.#lock) return 'leaving';

    return this.#machine.hasLasted(this.#startTimeoutMs) ? 'leaving' : undefined;
  }

  #fail(reason: string): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.reader.giveUp(this.#instance, this.#values, this.#changed, { state: 'failed', reason });
  }

  #releaseLock(): void {
    const suspects = this.#changed.map(({ versions }) => versions);
    const attempt = { code: this.#replica.spec.fields.version, suspects };
    this.#farewell = this.#lock && this.#loop.track(this.#lock.end(this.#hasFailed ? attempt : undefined));
  }

  /** The process may be about to exit, and the other hosts must hear of a failure. */
  #awaitFarewell(): ChangeState | undefined {
    const { registryMs, hurriedRegistryMs } = DEADLINES.stop;
    if (this.#farewell?.isDone !== false) return 'done';
    return this.#machine.hasLasted(this.#hasFailed && !this.#isCancelled ? registryMs : hurriedRegistryMs)
      ? 'done'
      : undefined;
  }
}
