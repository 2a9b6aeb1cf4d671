import { describeHarm } from '../configs/reader.ts';
import { DEADLINES } from '../core/deadlines.ts';
import { describeEnding, type Host, type RolloutProgress, type Say } from '../core/host.ts';
import type { MainLoop, Task } from '../core/main-loop.ts';
import { Notices } from '../core/notices.ts';
import { Poller } from '../core/poll.ts';
import { type ServiceSpec, speaksHttp, spellField, takesCalls } from '../core/service-spec.ts';
import { FiniteStateMachine } from '../core/state-machine.ts';
import type { SupervisedInstance } from '../instance/instance.ts';
import type { DeliveredValues } from '../instance/instance-state.ts';
import { findObstacle } from './order.ts';
import type { Obstacle, Replica } from './replica.ts';
import { checkPortFree, haveStopped, listCut, type ReplicaSet } from './replica-set.ts';
import {
  changesVersion,
  decideJoining,
  mayHoldPort,
  planChange,
  planRestart,
  type RestartBatch,
  type RestartOptions,
  sharesId,
} from './restart-plan.ts';
import { SupervisorError } from './supervisor-error.ts';

type RestartState =
  /** The login, the registry, the port, the version's rollout and the dependencies are checked. Nothing has changed yet. */
  | 'preparing'
  /** The old instances are asked whether they answer without a server error, which the new ones must then do too. */
  | 'askingOld'
  /** The next batch begins. Its new instances are listed as `starting`, so that calls wait for them. */
  | 'announcing'
  /** The old programs are stopped, because the new ones cannot run beside them. */
  | 'stoppingFirst'
  /** The new programs run, and have yet to show that they work. */
  | 'starting'
  /** The registry compares a canary with the old version. */
  | 'rollingOut'
  /** The new instances work, so the old ones are stopped. */
  | 'retiring'
  /** The new instances have failed, and are stopped. */
  | 'reverting'
  /** The old programs that have no working successor are started again. */
  | 'restoring'
  | 'done';

/** What the supervisor adds to the user's options. */
type Order = RestartOptions & {
  /** The restart is a change of the `configs`, and replaces only `old`. Without a `delivery`, the successor gets the values of any other start. */
  readonly change?: { readonly old: Replica; readonly delivery: DeliveredValues | undefined };
  /** Tells whether such a change of the service is under way, for which this restart waits. */
  isChanging?(): boolean;
};

/** Replaces the replicas of one service, batch by batch. At a failure the batch is undone, and the replicas of earlier batches stay if they still work. */
export class Restart {
  /** Why the restart has failed. It is complete once `isDone`. */
  error: Error | undefined;
  /** The labels of the old replicas whose connections were still in use at their stop. */
  readonly cut = new Set<string>();
  /** The instance whose last lines explain the failure. */
  culprit: SupervisedInstance | undefined;
  /** What that instance did wrong, in words that may go to the registry. */
  harm: string | undefined;
  isCancelled = false;
  /** Whether the restart only waits for the old instance to end, while another change may replace the new one. */
  isHandedOver = false;

  readonly #loop: MainLoop;
  readonly #host: Host;
  readonly #replicas: ReplicaSet;
  readonly #spec: ServiceSpec;
  readonly #options: Order;
  readonly #say: Say;
  readonly #notices: Notices;
  readonly #machine: FiniteStateMachine<RestartState>;
  readonly #preparation: Task;
  readonly #rollout: Poller<RolloutProgress | undefined>;
  /** Whether each old instance has answered without a server error. */
  #oldAnswers: Task<boolean>[] = [];
  #remaining: RestartBatch[] = [];
  #batch: RestartBatch = { indexes: [], old: [], stopsFirst: false };
  /** The new replicas of this batch, and the first instance of each. */
  #added: Replica[] = [];
  #candidates: SupervisedInstance[] = [];
  /** The same for the earlier batches. */
  readonly #accepted = new Map<Replica, SupervisedInstance>();
  /** The old replicas that were active when they were stopped. */
  readonly #interrupted: Replica[] = [];
  readonly #restored: Replica[] = [];
  /** Whether the new version has a running rollout, whose verdict decides between the old and the new replicas. */
  #joinsRollout = false;
  #rollback: Task | undefined;
  #rolloutReadAtMs = 0;
  /** When a new instance of a change has last waited for the registry. */
  #excusedAtMs = 0;
  /** The rollout as it has ended. */
  #verdict: RolloutProgress | undefined;

  /** `say` gets the progress, for the user who has asked for the restart. */
  constructor(loop: MainLoop, host: Host, replicas: ReplicaSet, spec: ServiceSpec, options: Order, say: Say) {
    this.#loop = loop;
    this.#host = host;
    this.#replicas = replicas;
    this.#spec = spec;
    this.#options = options;
    this.#say = say;
    this.#notices = new Notices(say);
    this.#preparation = loop.track(options.change ? Promise.resolve() : this.#prepare());
    this.#rollout = new Poller(loop, () => host.registry.readRollout(spec));
    this.#machine = new FiniteStateMachine<RestartState>(loop, 'preparing', {
      preparing: { next: () => this.#awaitPreparation() },
      askingOld: { enter: () => this.#askOld(), next: () => this.#awaitOldAnswers() },
      announcing: { enter: () => this.#beginBatch(), next: () => this.#awaitAnnouncement() },
      stoppingFirst: { enter: () => this.#stopOld(), next: () => this.#awaitVacancy() },
      starting: { enter: () => this.#startNew(), next: () => this.#awaitProof() },
      rollingOut: { next: () => this.#awaitVerdict() },
      retiring: { enter: () => this.#stopOld(), next: () => this.#awaitRetirement() },
      reverting: { enter: () => this.#revert(), next: () => this.#awaitReversal() },
      restoring: { enter: () => this.#restoreOld(), next: () => this.#awaitRestoration() },
      done: { enter: () => this.#addLastLines() },
    });
  }

  get isDone(): boolean {
    return this.#machine.state === 'done';
  }

  /** Whether a change of the `configs` may replace replicas now. A rollout may take hours. */
  get allowsChanges(): boolean {
    return this.isDone || (this.#machine.state === 'rollingOut' && !this.#verdict && !this.error);
  }

  /** Makes the restart fail and undo its batch. If the old instance is being retired already, the restart `isHandedOver` instead. */
  abandon(): void {
    if (this.error || this.isDone) return;
    if (this.#machine.state === 'retiring') this.isHandedOver = true;
    else this.#refuse('the change was withdrawn');
    this.#loop.wake();
  }

  /** Makes the restart fail without starting or stopping another program. The caller stops the service's replicas. */
  cancel(reason: string): void {
    if (this.isDone) return;
    this.isCancelled = true;
    this.#refuse(reason);
    this.#loop.wake();
  }

  get #timeoutMs(): number {
    return this.#options.timeoutMs ?? this.#usualTimeoutMs;
  }

  get #usualTimeoutMs(): number {
    // A migration that is cut off may leave its work half done.
    if (this.#spec.kind === 'job') return Number.POSITIVE_INFINITY;

    const startTime = this.#replicas.getStartTime(this.#spec.key);
    return this.#options.change ? startTime.findPatienceMs(this.#spec) : startTime.findTimeoutMs(this.#spec);
  }

  async #prepare(): Promise<void> {
    const spec = this.#spec;
    await this.#host.registry.prepare(spec);
    if (!(await this.#host.registry.isReachable(spec)))
      throw new SupervisorError(`${spec.key} was not replaced, because no registry answers`);

    const old = this.#replicas.list(spec.key);
    const ownsPort = old.some((replica) => replica.spec.port === spec.port && replica.status !== 'stopped');
    if (!ownsPort && !mayHoldPort(spec, old)) await checkPortFree(this.#host, spec);

    if (!this.#options.isCanary && !changesVersion(spec, old)) return;
    const rollout = await this.#host.registry.readRollout(spec);
    this.#joinsRollout = decideJoining(spec, old, rollout, this.#options);
  }

  #awaitPreparation(): RestartState | undefined {
    this.error ??= this.#preparation.error;
    if (this.error) return 'done';

    const obstacle = this.#findObstacle();
    if (!obstacle) return 'askingOld';

    if (obstacle.isFailure || this.#machine.hasLasted(this.#timeoutMs)) {
      this.#refuse(obstacle.reason);
      return 'done';
    }
    if (this.#machine.hasLasted(DEADLINES.start.noticeMs.registry))
      this.#notices.sayOnce(`${this.#spec.key} waits, because ${obstacle.reason}`);
    return undefined;
  }

  #findObstacle(): Obstacle | undefined {
    if (!this.#preparation.isDone) return { reason: 'the registry has not answered', isFailure: false };
    if (this.#options.isChanging?.())
      return { reason: 'it is taking a changed configuration', isFailure: false };
    // A program that runs is changed whatever has become of its dependencies.
    if (this.#options.change) return undefined;
    return this.#spec.replicas > 0 ? findObstacle(this.#spec, this.#replicas.all) : undefined;
  }

  /** A rollout compares the versions by their real calls. */
  #askOld(): void {
    const isComparable = (spec: ServiceSpec) => takesCalls(spec) && speaksHttp(spec);
    if (this.#joinsRollout || !isComparable(this.#spec)) return;

    this.#oldAnswers = this.#replicas
      .list(this.#spec.key)
      .filter(({ spec, instance }) => isComparable(spec) && instance.isReady)
      .map(({ instance }) => this.#loop.track(instance.answersWell()));
  }

  get #replacesWorking(): boolean {
    return this.#oldAnswers.some(({ value }) => value);
  }

  #awaitOldAnswers(): RestartState | undefined {
    if (this.error) return 'done';

    const isKnown = this.#replacesWorking || this.#oldAnswers.every(({ isDone }) => isDone);
    if (!isKnown && !this.#machine.hasLasted(DEADLINES.restart.baselineMs)) return undefined;

    const { change } = this.#options;
    this.#remaining = change
      ? planChange(change.old)
      : planRestart(this.#spec, this.#replicas.list(this.#spec.key), this.#joinsRollout);
    return 'announcing';
  }

  #beginBatch(): void {
    this.#batch = this.#remaining.shift() as RestartBatch;
    for (const replica of this.#added) this.#accepted.set(replica, replica.instance);
    this.#added = [];
    this.#candidates = [];
    // A successor with the same id would take over the entry of an instance that still serves.
    if (!sharesId(this.#spec, this.#batch.old)) this.#addNew();
  }

  #addNew(): void {
    this.#added = this.#batch.indexes.map((index) => this.#replicas.add(this.#spec, index));
    this.#candidates = this.#added.map(({ instance }) => instance);
  }

  #awaitAnnouncement(): RestartState | undefined {
    if (this.error) return 'reverting';
    if (!this.#batch.stopsFirst) return 'starting';
    return this.#candidates.every(({ isAnnounced }) => isAnnounced) ? 'stoppingFirst' : undefined;
  }

  #stopOld(): void {
    const { old, stopsFirst, indexes } = this.#batch;
    for (const replica of old) {
      if (replica.isActive || this.#options.change) this.#interrupted.push(replica);
      if (replica.instance.isRunning) this.#say(`${replica.instance.id} is draining`);
      replica.stop({ cause: 'command', hasSuccessor: stopsFirst && indexes.length > 0 });
    }
  }

  #awaitVacancy(): RestartState | undefined {
    if (this.isCancelled) return 'reverting';
    if (!haveStopped(this.#batch.old)) return undefined;

    this.#forgetOld();
    return this.error ? 'reverting' : 'starting';
  }

  #forgetOld(): void {
    for (const { instance } of this.#batch.old)
      if (instance.wasKilled) this.#say(`${instance.id} was killed, because it outlasted its grace period`);

    const stopped = this.#batch.old.filter((replica) => this.#interrupted.includes(replica));
    for (const label of listCut(stopped)) this.cut.add(label);
    this.#replicas.remove(this.#batch.old);
  }

  #startNew(): void {
    if (this.#added.length === 0) this.#addNew();
    for (const replica of this.#added) {
      const outlook = this.#spec.kind === 'job' ? ', and this command waits for its end' : '';
      this.#say(`${replica.instance.id} is starting${outlook}`);
      replica.start(this.#replacesWorking, this.#options.change?.delivery);
    }
  }

  #awaitProof(): RestartState | undefined {
    if (this.isCancelled || this.#detectFault() || this.error) return 'reverting';

    const unproven = this.#candidates.find((instance) => !this.#isProven(instance));
    if (!unproven) {
      for (const instance of this.#candidates) this.#say(describeSuccess(instance));
      return this.#joinsRollout ? 'rollingOut' : 'retiring';
    }
    if (!this.#isOverdue(unproven)) return undefined;

    const goal = this.#spec.kind === 'job' ? 'end' : 'serve';
    const problem = unproven.problem ?? this.#added.find(({ instance }) => instance === unproven)?.problem;
    const cause = problem ? `: ${problem}` : '';
    this.#blame(
      unproven,
      `it did not ${goal} within ${this.#timeoutMs / 1000} s (--timeout allows more)${cause}`,
    );
    return 'reverting';
  }

  /** A value must not be blamed for an outage of the registry. */
  #isOverdue({ awaitsRegistry, isReady }: SupervisedInstance): boolean {
    // The moment for which a program must stay ready is no part of its start period.
    if (isReady && this.#options.timeoutMs === undefined) return false;
    if (this.#options.change && awaitsRegistry) this.#excusedAtMs = this.#loop.nowMs;
    return this.#loop.hasReached(Math.max(this.#machine.sinceMs, this.#excusedAtMs) + this.#timeoutMs);
  }

  /** `#detectFault` has ruled out the endings that are failures. */
  #isProven(instance: SupervisedInstance): boolean {
    if (this.#spec.kind === 'job' || instance.ending) return instance.hasEnded;
    return instance.hasBeenReadyFor(DEADLINES.restart.minReadyMs);
  }

  /** Records the failure and returns true if any new instance has a fault. */
  #detectFault(): boolean {
    for (const instance of [...this.#accepted.values(), ...this.#candidates]) {
      const fault = this.#findFault(instance);
      if (fault === undefined) continue;
      this.#blame(instance, fault);
      return true;
    }
    return false;
  }

  #findFault({ ending, state, isUnhealthy, regression, problem }: SupervisedInstance): string | undefined {
    if (ending) return ending.status === 0 && this.#mayComplete ? undefined : describeEnding(ending);
    if (regression) return `it answers with an error where the old one does not: ${regression}`;
    return state === 'serving' && isUnhealthy ? `it has become unhealthy: ${problem}` : undefined;
  }

  /** Whether the status 0 is a success. A worker that ends for good is no substitute for one that ran. */
  get #mayComplete(): boolean {
    const { kind, restart } = this.#spec;
    if (kind !== 'worker') return kind === 'job';

    const replacesRunning =
      this.#interrupted.length > 0 || this.#batch.old.some(({ instance }) => instance.isRunning);
    return !replacesRunning || restart === 'always';
  }

  #awaitVerdict(): RestartState | undefined {
    if (this.isCancelled) return 'reverting';
    if (!this.#verdict && !this.error) this.#followRollout();
    if (!(this.#verdict || this.error) || this.#options.isChanging?.()) return undefined;

    // Changes of the `configs` may have replaced any of the replicas.
    const replicas = this.#replicas.list(this.#spec.key);
    // An old replica has the new spec if an earlier attempt of this restart has left it.
    const old = replicas.filter(
      (replica) => replica.spec !== this.#spec || this.#batch.old.includes(replica),
    );
    this.#added = replicas.filter((replica) => !old.includes(replica));
    this.#batch = { ...this.#batch, old };
    if (!this.#verdict) return 'reverting';

    const { version } = this.#spec.fields;
    if (this.#verdict.state === 'promoted' && this.#verdict.version === version) return 'retiring';

    this.error = new SupervisorError(`${version} was rolled back: ${this.#verdict.reason}`, 'rollback');
    this.culprit = this.#added[0]?.instance;
    return 'reverting';
  }

  #followRollout(): void {
    const rollout = this.#rollout.takeNew(DEADLINES.slowPollMs);
    if (rollout) this.#rolloutReadAtMs = this.#loop.nowMs;
    if (this.#hasLostRollout() || !rollout) return;

    // The figures in a reason change all the time.
    const topic = `${rollout.changedAt} ${rollout.reason?.replace(/[\d.]+/g, '')}`;
    this.#notices.sayOnce(
      `${rollout.version}, ${rollout.state}, ${rollout.share} %, ${rollout.reason}`,
      topic,
    );
    if (rollout.state !== 'running' || rollout.version !== this.#spec.fields.version) this.#verdict = rollout;
  }

  /** Records the failure and returns true if the registry has been away for too long, or has been wiped. */
  #hasLostRollout(): boolean {
    const sinceMs = Math.max(this.#rolloutReadAtMs, this.#machine.sinceMs);
    if (!this.#loop.hasReached(sinceMs + DEADLINES.start.noticeMs.registry)) return false;
    this.#notices.sayOnce('waiting for the registry, which does not tell how the rollout goes');

    const { unreadRolloutMs } = DEADLINES.restart;
    if (!this.#loop.hasReached(sinceMs + unreadRolloutMs)) return false;
    this.#refuse(`its rollout could not be read for ${unreadRolloutMs / 1000} s`);
    return true;
  }

  #awaitRetirement(): RestartState | undefined {
    if (this.isCancelled) return 'reverting';
    if (!haveStopped(this.#batch.old)) return undefined;

    this.#forgetOld();
    if (this.isHandedOver) return 'done';
    // A new program may have failed while the old one drained. A promoted version stays, because the calls are routed to it.
    if (!this.#verdict && this.#detectFault()) return 'reverting';
    return this.#remaining.length > 0 ? 'announcing' : 'done';
  }

  #revert(): void {
    if (this.#joinsRollout && !this.#verdict) {
      const reason = this.culprit ? 'an instance did not start' : 'its instances were stopped';
      this.#rollback = this.#loop.track(this.#host.registry.rollBack(this.#spec, reason));
    }
    if (this.isCancelled) return;
    if (this.#joinsRollout) this.#keepLastWorking();

    this.#discardFailedEarlier();

    // A job that has failed stays, so that `ps` shows it and the services that depend on it do not start.
    const discarded = this.#added.filter(({ spec, status }) => spec.kind !== 'job' || status !== 'failed');
    for (const replica of discarded) replica.stop({ cause: 'command', hasSuccessor: this.#mustRestore });
  }

  /** A replica of an earlier batch stands in for one of the old replicas, until that new replica fails too. */
  #discardFailedEarlier(): void {
    for (const [replica, instance] of this.#accepted) {
      if (!this.#findFault(instance)) continue;
      this.#accepted.delete(replica);
      this.#added.push(replica);
      replica.stop({ cause: 'command', hasSuccessor: this.#mustRestore });
    }
  }

  /** Spares the canaries that serve if no old replica does. Callers use a version that was rolled back while they have no other. */
  #keepLastWorking(): void {
    const { minReadyMs } = DEADLINES.restart;
    if (this.#batch.old.some(({ instance }) => instance.hasBeenReadyFor(minReadyMs))) return;

    const working = this.#added.filter(({ isUp }) => isUp);
    for (const { instance } of working)
      this.#say(`${instance.id} keeps running, because no old instance of ${this.#spec.key} serves here`);
    this.#added = this.#added.filter((replica) => !working.includes(replica));
  }

  get #mustRestore(): boolean {
    return this.#interrupted.length > this.#accepted.size && this.#spec.kind !== 'job';
  }

  #awaitReversal(): RestartState | undefined {
    const isRollingBack =
      this.#rollback?.isDone === false && !this.#machine.hasLasted(DEADLINES.stop.registryMs);
    if (isRollingBack) return undefined;
    if (this.isCancelled) return 'done';

    this.#discardFailedEarlier();
    if (this.#added.some(({ status, instance }) => status === 'stopping' || !instance.hasEnded))
      return undefined;

    // A service must keep a replica, because one without any seems to run elsewhere.
    const hasOthers = this.#replicas.list(this.#spec.key).length > this.#added.length;
    if (hasOthers || this.#mustRestore) this.#replicas.remove(this.#added);
    return this.#mustRestore ? 'restoring' : 'done';
  }

  #restoreOld(): void {
    this.#added = [];

    // Those whose own successor works come first and stay stopped, so that no number is used twice.
    const taken = new Set([...this.#accepted.keys()].map(({ index }) => index));
    this.#interrupted.sort((a, b) => Number(taken.has(b.index)) - Number(taken.has(a.index)));

    for (const { spec, index, instance } of this.#interrupted.splice(this.#accepted.size)) {
      const replica = this.#replicas.add(spec, index);
      this.#restored.push(replica);
      this.#say(`${replica.instance.id} is starting with the earlier settings`);
      // Newer values wait for a change of their own, which has the lock and a proof.
      const isSound = instance.hasServed && !instance.delivery.isUnproven;
      const earlier = replica.reader?.history.prepareStart(instance.delivery.values);
      replica.start(false, this.#options.change && isSound ? earlier : undefined);
    }
  }

  #awaitRestoration(): RestartState | undefined {
    if (this.isCancelled) return 'done';
    if ([...this.#accepted.values()].some((instance) => this.#findFault(instance))) return 'reverting';
    // A replica that waited for its first value before a change does so again.
    if (this.#restored.every(({ isUp, isHeld }) => isUp || isHeld)) return 'done';

    const hasCrashed = this.#restored.some(({ instance, isUp }) => instance.ending && !isUp);
    const limitMs = Math.max(this.#timeoutMs, this.#usualTimeoutMs);
    if (!hasCrashed && !this.#machine.hasLasted(limitMs)) return undefined;

    const { key, isFromFlags } = this.#spec;
    const output = isFromFlags ? 'its output' : `\`musterd logs ${key}\``;
    this.#say(`${key} does not work with the earlier settings either: ${output} shows why`);
    return 'done';
  }

  #refuse(reason: string): void {
    this.error ??= new SupervisorError(`${this.#spec.key} was not replaced, because ${reason}`);
  }

  #blame(instance: SupervisedInstance, problem: string): void {
    const { key, kind } = this.#spec;
    this.culprit = instance;
    this.harm = describeHarm(instance);
    if (!this.#options.change)
      this.#replicas.all.find((replica) => replica.instance === instance)?.reader?.noteHarm(instance);
    if (kind === 'job')
      this.error = new SupervisorError(`${key} has failed: ${problem}`, 'failure', instance.ending?.status);
    else this.#refuse(`its new instance failed: ${problem}`);

    if (!instance.regression && this.#batch.old.some((replica) => replica.instance.isRunning))
      this.#say(
        `If two copies of ${key} cannot run side by side, give it ${spellField(this.#spec, 'update_order', 'stop-first')}`,
      );
  }

  #addLastLines(): void {
    const tail = this.culprit?.program?.readTail();
    if (this.error && tail) this.error.message += `. Its last lines:\n${tail}`;
  }
}

export function describeSuccess({ id, spec, url, ending }: SupervisedInstance): string {
  if (ending) return `${id} has completed`;
  return takesCalls(spec) ? `${id} serves at ${url}` : `${id} runs`;
}
