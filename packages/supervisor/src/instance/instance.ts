import { assert } from '@muster/base';
import { parseUrlPort } from '@muster/contract';
import { DEADLINES } from '../core/deadlines.ts';
import {
  type ConfigFolder,
  type ConfigValues,
  describeEnding,
  type ExitStatus,
  type GroupState,
  type Host,
  type InstanceProbe,
  type PortUsage,
  type Program,
} from '../core/host.ts';
import type { MainLoop, Task } from '../core/main-loop.ts';
import { Notices } from '../core/notices.ts';
import { Poller } from '../core/poll.ts';
import { type ServiceSpec, type Signal, spellField, takesCalls } from '../core/service-spec.ts';
import { FiniteStateMachine } from '../core/state-machine.ts';
import { OwnRequests } from '../evidence/own-requests.ts';
import { MetricsSampler, needsSampler } from '../evidence/sampler.ts';
import { HealthMonitor } from './health-monitor.ts';
import type { DeliveredValues, InstanceState, ReplicaPlace } from './instance-state.ts';
import { Registrar } from './registration.ts';
import type { StartTime } from './start-time.ts';
import {
  chooseGraceMs,
  chooseLeftoversGraceMs,
  chooseSignal,
  classifyDemand,
  type Demand,
  describeCut,
  findSignalTimeMs,
  isFinishingRequests,
  isInterruptedBeforeKill,
  nameLeftovers,
  type Stop,
  TERMINAL_SIGNALS,
  UNKNOWN_USAGE,
} from './stop.ts';

/** One run of a program as an instance of a service, from its first listing until nothing of it is left. */
export class SupervisedInstance {
  readonly spec: ServiceSpec;
  readonly id: string;
  /** All instances of the service share it. */
  readonly startTime: StartTime;
  /** The program, once it has been started. */
  program: Program | undefined;
  /** What the program was started with, or was last reloaded with. */
  delivery: DeliveredValues = { values: [], isUnproven: false };
  /** What the program was started with. */
  launchValues: ConfigValues = [];
  /** The last values that the program could not be changed to. */
  givenUp: ConfigValues | undefined;
  /** The files that the program had read when it became ready. It may read any other only when it needs it, as nginx reads its passwords. */
  loadedFiles: readonly string[] = [];
  /** The program's files, from its start until its last process has ended. */
  folder: ConfigFolder | undefined;
  /** Gives trials the evidence of the program's answers, if it speaks HTTP and has been started. */
  sampler: MetricsSampler | undefined;
  /** Whether the program has ever been ready. */
  hasServed = false;
  /** Whether it has then stayed ready for a moment. */
  hasWorked = false;
  /** When the program was started. */
  startedAtMs: number | undefined;
  /** Whether the supervisor has sent SIGKILL. */
  wasKilled = false;
  /** Whether the stop has gone on while something was still owed on a connection. */
  wasCut = false;

  readonly #loop: MainLoop;
  readonly #host: Host;
  readonly #label: string;
  readonly #notices: Notices;
  readonly #registration: Registrar;
  readonly #machine: FiniteStateMachine<InstanceState>;
  readonly #usage: Poller<PortUsage>;
  /** The port that the service or the predecessor prescribes. */
  readonly #givenPort: number | undefined;
  #port: Task<number> | undefined;
  #probe: InstanceProbe | undefined;
  #monitor: HealthMonitor | undefined;
  #exit: Task<ExitStatus> | undefined;
  #group: Poller<GroupState> | undefined;
  #stop: Stop | undefined;
  #wasStoppedAlive = false;
  #replacesWorking = false;
  #drainBeganAtMs = 0;
  /** When a server that has had a signal was last seen finishing its requests. */
  #finishingAtMs = Number.NEGATIVE_INFINITY;
  #skipsWaits = false;
  /** When the second Ctrl-C came. */
  #hurriedAtMs = Number.POSITIVE_INFINITY;
  #hasFollowedHangUp = false;
  #wasUnhealthy = false;

  /** Lists the instance as `starting`. The registry must have prepared `spec`. */
  constructor(
    loop: MainLoop,
    host: Host,
    spec: ServiceSpec,
    { label, startTime }: ReplicaPlace,
    predecessor?: SupervisedInstance,
  ) {
    const former = predecessor && predecessor.#registration.handover === 'leaving' ? predecessor : undefined;
    this.spec = spec;
    this.startTime = startTime;
    this.id = former?.id ?? spec.id ?? host.createId(spec);
    this.#givenPort = former?.port ?? spec.port;
    this.#loop = loop;
    this.#host = host;
    this.#label = label;
    this.#notices = new Notices(host.say);
    this.#registration = former ? former.#registration : new Registrar(loop, host, spec, this.id);
    if (former) this.#registration.handover = 'starting';
    this.#usage = new Poller(loop, () => host.ports.inspect(this.#findListeningPort()));
    this.#machine = new FiniteStateMachine<InstanceState>(loop, 'pending', {
      pending: { next: () => this.#awaitStart() },
      starting: { enter: () => this.#startProgram(), next: () => this.#awaitReadiness() },
      serving: { enter: () => this.#reportServing(), next: () => this.#serve() },
      draining: { enter: () => this.#drain(), next: () => this.#awaitDrain() },
      finishing: { next: () => this.#awaitRequests() },
      cutting: { enter: () => this.#announceCut(), next: () => this.#awaitCutNotice() },
      terminating: { enter: () => this.#signalProgram(), next: () => this.#awaitExit() },
      exited: { enter: () => this.#reportExit(), next: () => this.#awaitLeftovers() },
      terminatingLeftovers: {
        enter: () => this.#signalLeftovers(),
        next: () => this.#awaitSignalledLeftovers(),
      },
      interrupting: { enter: () => this.#interrupt(), next: () => this.#awaitInterruption() },
      killing: { enter: () => this.#kill(), next: () => this.#awaitDeath() },
      ended: { enter: () => this.#release(), next: () => this.#awaitRelease() },
      leaving: { enter: () => this.#registration.remove(), next: () => this.#awaitRemoval() },
      gone: { enter: () => this.#warnIfStillListed() },
    });
    this.announce();
  }

  get state(): InstanceState {
    return this.#machine.state;
  }

  /** The URL at which callers reach the program, once it listens. */
  get url(): string | undefined {
    return this.#monitor?.url;
  }

  /** The port that the program was given. */
  get port(): number | undefined {
    return this.#port?.value;
  }

  /** How the program has ended. */
  get ending(): ExitStatus | undefined {
    return this.#exit?.value;
  }

  /** Whether the program runs, and is not being stopped. */
  get isRunning(): boolean {
    return (this.state === 'starting' || this.state === 'serving') && !this.ending && !this.#stop;
  }

  /** Whether the program has ended by itself, and not as a worker or a job that has completed. */
  get hasCrashed(): boolean {
    return (
      this.ending !== undefined &&
      !this.#wasStoppedAlive &&
      (this.ending.status !== 0 || takesCalls(this.spec))
    );
  }

  get isUnhealthy(): boolean {
    return this.isRunning && this.#monitor?.isUnhealthy === true;
  }

  get isReady(): boolean {
    return this.isRunning && this.state === 'serving' && !this.isUnhealthy;
  }

  /** Whether the program is starting, and still has time for that. */
  get isStartingInTime(): boolean {
    return this.isRunning && this.state === 'starting' && !this.#monitor?.hasBeenReady && !this.isUnhealthy;
  }

  /** Whether the program has done its part of the start, and the registry does not answer. */
  get awaitsRegistry(): boolean {
    if (this.state !== 'starting' || !this.#monitor) return false;
    return this.#monitor.lacksRegistry || (this.#monitor.hasBeenReady && !this.#registration.isAnswered);
  }

  /** Why a running program is not ready. */
  get problem(): string | undefined {
    return this.#monitor?.problem ?? this.#registration.refusal;
  }

  /** The server error with which the program keeps answering, where its predecessor answers without one. */
  get regression(): string | undefined {
    return this.isRunning ? this.#monitor?.regression : undefined;
  }

  /** Whether no process is left, and none will be started. */
  get hasEnded(): boolean {
    return this.state === 'ended' || this.state === 'leaving' || this.state === 'gone';
  }

  /** Whether calls to a pending instance wait for it by now, or the registry has taken too long to list it. */
  get isAnnounced(): boolean {
    if (this.state !== 'pending') return true;
    return this.#registration.isAnswered || this.#machine.hasLasted(DEADLINES.start.announceMs);
  }

  hasBeenReadyFor(ms: number): boolean {
    return this.isReady && this.#machine.hasLasted(ms);
  }

  /** Lists a pending instance as `starting`. With a reason why it cannot start, it is listed as `down`, so that calls do not wait for it. */
  announce(failure?: string): void {
    const status = failure === undefined ? 'starting' : 'down';
    this.#registration.publish({ status, url: undefined, health: 'unknown', reason: failure });
  }

  /** Starts the program, unless it has been started or stopped. With `replacesWorking`, it is not ready while it answers with a server error. */
  start(replacesWorking = false, delivery = this.delivery): void {
    if (this.#port || this.#stop) return;
    this.delivery = delivery;
    this.#replacesWorking = replacesWorking;
    const port = this.#givenPort;
    this.#port = this.#loop.track(port === undefined ? this.#host.ports.reserve() : Promise.resolve(port));
  }

  /** Sends the program a request, and resolves with whether it has answered without a server error. */
  async answersWell(): Promise<boolean> {
    const answer = await this.#probe?.requestAnswer();
    return answer?.health === 'passing' && !answer.isServerError;
  }

  /** Checks the program now, and resolves with what is wrong with it. That quotes none of its output. */
  async examine(mustAnswerWell: boolean): Promise<string | undefined> {
    const result = this.spec.health.readiness === 'uptime' ? undefined : await this.#probe?.check();
    if (result?.health === 'critical') return `it is unhealthy: ${result.reason}`;

    const hasRegressed = mustAnswerWell && !(await this.answersWell());
    return hasRegressed ? 'it answers with an error, or not at all' : undefined;
  }

  /** Drains the instance, ends its program and deregisters it. Only the first call counts. */
  stop(stop: Stop): void {
    if (this.#stop) return;
    this.#stop = stop;
    this.#wasStoppedAlive = !this.ending;
    this.#loop.wake();
  }

  /** Ends the program without a drain, and keeps its id, its port and its entry for the instance that names this one as its predecessor. */
  handOver(): void {
    this.#registration.handover = 'leaving';
    this.#skipsWaits = true;
    this.stop({ cause: 'command', hasSuccessor: true });
  }

  /** Deregisters an instance that was handed over, because it gets no successor after all. */
  cancelHandover(): void {
    if (this.#registration.handover !== 'leaving') return;
    this.#registration.handover = undefined;
    this.#registration.remove();
  }

  /** Acts on a further signal during a stop: the program is signalled at once. SIGINT, the second Ctrl-C, also cuts its grace period short. */
  hurry(signal: Signal): void {
    this.#skipsWaits = true;
    if (signal === 'SIGINT') this.#hurriedAtMs = Math.min(this.#hurriedAtMs, this.#loop.nowMs);
    if (this.state === 'terminating' || this.state === 'terminatingLeftovers') this.#send(signal);
    this.#loop.wake();
  }

  #awaitStart(): InstanceState | undefined {
    if (this.#port?.isDone === false) return undefined;
    if (this.#stop) return 'ended';
    return this.#port ? 'starting' : undefined;
  }

  #startProgram(): void {
    this.announce();
    const { values } = this.delivery;
    this.launchValues = values;
    const launch = { id: this.id, label: this.#label, port: this.#port?.value ?? 0, values };
    const { program, folder, observer, ...started } = this.#host.processes.start(this.spec, launch);
    const own = new OwnRequests(this.#loop);
    const isSampled = observer !== undefined && needsSampler(this.spec);
    const probe = isSampled ? own.watch(started.probe) : started.probe;
    if (isSampled) this.sampler = new MetricsSampler(this.#loop, this.spec, observer, own);
    this.folder = folder;
    this.program = program;
    this.#probe = probe;
    this.startedAtMs = this.#loop.nowMs;
    this.#exit = this.#loop.track(program.exited);
    this.#group = new Poller(this.#loop, () => program.inspectGroup());
    const predecessors = { startTime: this.startTime, replacesWorking: this.#replacesWorking };
    this.#monitor = new HealthMonitor(this.#loop, this.spec, probe, this.#host.say, predecessors);
  }

  #awaitReadiness(): InstanceState | undefined {
    if (this.ending) return 'exited';
    if (this.#stop) return 'draining';

    this.#publishHealth();
    if (!this.#monitor?.hasBeenReady) return undefined;
    if (this.spec.kind !== 'server') return 'serving';

    const { isAnswered, refusal } = this.#registration;
    if (refusal) this.#notices.sayOnce(`${this.spec.name} is not registered: ${refusal}`, 'refusal');
    return isAnswered && !refusal ? 'serving' : undefined;
  }

  #reportServing(): void {
    this.hasServed = true;
    this.loadedFiles = this.folder?.listRead() ?? [];
    this.sampler?.open(this.#registration.reportAnswers(this.sampler));
    if (!this.url) return;
    const { lane } = this.spec.fields;
    const inLane = lane ? ` in the lane ${lane}` : '';
    this.#host.say(`${this.id} is registered at ${this.url}${inLane}`);
  }

  #serve(): InstanceState | undefined {
    if (this.ending) return 'exited';
    if (this.#stop) return 'draining';

    this.#publishHealth();
    this.sampler?.watch(this.delivery.values);
    if (this.hasWorked || !this.hasBeenReadyFor(DEADLINES.restart.minReadyMs)) return undefined;

    this.hasWorked = true;
    this.#loop.wake();
    return undefined;
  }

  #publishHealth(): void {
    assert(this.#monitor !== undefined, 'a running program has a monitor');
    const state = this.#monitor.describe();
    // A program that registers itself also tells its own health, unless it has failed to register.
    if (this.spec.kind !== 'self-registering' || state.status === 'down') this.#registration.publish(state);

    if (this.isUnhealthy === this.#wasUnhealthy) return;
    this.#wasUnhealthy = this.isUnhealthy;
    const news = this.isUnhealthy
      ? `is unhealthy: ${this.problem ?? 'its check has not ended'}`
      : 'is healthy';
    this.#host.say(`${this.#label} ${news}`);
  }

  #drain(): void {
    this.#monitor?.close();
    this.#drainBeganAtMs = this.#loop.nowMs;
    this.#registration.drain(this.#getStop());
  }

  #awaitDrain(): InstanceState | undefined {
    if (this.ending) return 'exited';
    if (this.spec.kind !== 'server') return 'terminating';
    if (this.#skipsWaits) return 'finishing';
    if (this.#registration.isDrained) return 'finishing';

    const { drainMs } = DEADLINES.stopBy[this.#getStop().cause];
    const limitMs = this.#registration.isRegistryAway ? 0 : drainMs + DEADLINES.stop.registryMs;
    return this.#machine.hasLasted(limitMs + (this.spec.lingerMs ?? 0)) ? 'finishing' : undefined;
  }

  #awaitRequests(): InstanceState | undefined {
    if (this.ending) return 'exited';
    if (this.spec.finishMs === 0) return 'terminating';

    const usage = this.#usage.readLatest(DEADLINES.pollMs);
    const isAwaited = this.#host.registry.isAwaited(this.spec, this.id);
    const demand = classifyDemand(this.spec, usage ?? UNKNOWN_USAGE, isAwaited);
    if (!this.#skipsWaits && !this.#isSignalDue(usage, demand)) {
      this.#explainWait(`the connections of ${this.#label} to end`);
      return undefined;
    }

    return demand === 'owed' ? 'cutting' : 'terminating';
  }

  #isSignalDue(usage: PortUsage | undefined, demand: Demand): boolean {
    if (!usage && !this.#machine.hasLasted(DEADLINES.stop.inspectMs)) return false;

    const connections = { demand, isKnown: usage?.isKnown === true };
    const drain = { beganAtMs: this.#drainBeganAtMs, endedAtMs: this.#machine.sinceMs };
    return this.#loop.hasReached(findSignalTimeMs(this.spec, this.#getStop(), connections, drain));
  }

  #announceCut(): void {
    this.#reportCut();
    this.#registration.announceCut();
  }

  #awaitCutNotice(): InstanceState | undefined {
    if (this.ending) return 'exited';
    const isHopeless = this.#skipsWaits || this.#registration.isRegistryAway;
    return isHopeless || this.#machine.hasLasted(DEADLINES.stop.cutNoticeMs) ? 'terminating' : undefined;
  }

  #reportCut(): void {
    this.wasCut = true;
    this.#notices.sayOnce(describeCut([this.#label], this.spec));
  }

  #signalProgram(): void {
    this.#host.registry.expectCut(this.spec, this.id);
    this.#send(chooseSignal(this.spec, this.#getStop()));
  }

  #awaitExit(): InstanceState | undefined {
    if (this.ending) return 'exited';

    const graceMs = this.#measureOwnFinishMs() + chooseGraceMs(this.spec, this.#getStop());
    if (this.#isGraceOver(graceMs)) return this.#escalate();

    this.#explainWait(`${this.#label} to end after ${chooseSignal(this.spec, this.#getStop())}`);
    this.#followHangUp();
    return undefined;
  }

  /** A program that drains itself finishes its requests after its signal. The time that it is seen doing so precedes its usual grace period. */
  #measureOwnFinishMs(): number {
    if (this.spec.kind !== 'self-registering' || this.spec.graceMs !== undefined) return 0;

    const usage = this.#usage.takeNew(DEADLINES.pollMs);
    if (usage && isFinishingRequests(usage)) this.#finishingAtMs = this.#loop.nowMs;

    const finishMs = this.spec.finishMs ?? DEADLINES.stopBy[this.#getStop().cause].unansweredMs;
    const seenMs = Math.max(0, this.#finishingAtMs - this.#machine.sinceMs);
    // The SDK cuts its connections at the same time, so the last look at them comes a moment earlier.
    if (finishMs > 0 && seenMs > 0 && seenMs >= finishMs - DEADLINES.slowPollMs) this.#reportCut();
    return Math.min(seenMs, finishMs);
  }

  /** A program that only reloads at SIGHUP would stay for ever, with no terminal left to stop it from. */
  #followHangUp(): void {
    const isHungUp = this.#stop?.signal === 'SIGHUP' && !this.spec.stopSignal;
    if (!isHungUp || this.#hasFollowedHangUp || !this.#machine.hasLasted(DEADLINES.stop.hangUpMs)) return;
    this.#hasFollowedHangUp = true;
    this.#send('SIGTERM');
  }

  #reportExit(): void {
    assert(this.ending !== undefined, 'an exited program has an ending');
    this.#monitor?.close();

    const isPlanned = this.#stop !== undefined || this.ending.status === 0;
    if (isPlanned) this.#registration.remove();
    else this.#registration.publishFailure(describeEnding(this.ending));
  }

  /** A server that is finishing its requests has had a signal from its wrapper, and many servers give up at a second one. */
  #awaitLeftovers(): InstanceState | undefined {
    const group = this.#inspectGroup();
    if (group !== 'running') return 'ended';

    this.#explainWait(nameLeftovers(this.spec));
    const isQuiet = this.#areLeftoversQuiet();
    const isOverdue = this.#machine.hasLasted(chooseLeftoversGraceMs(this.spec, this.#stop));
    return isQuiet || isOverdue || this.#skipsWaits ? 'terminatingLeftovers' : undefined;
  }

  #areLeftoversQuiet(): boolean {
    if (takesCalls(this.spec)) {
      // A busy machine is slow to inspect a port, and the lack of an answer says nothing about the requests.
      const usage = this.#usage.takeNew(DEADLINES.pollMs);
      if (!usage) return false;
      if (isFinishingRequests(usage)) this.#finishingAtMs = this.#loop.nowMs;
    }

    const quietSinceMs = Math.max(this.#machine.sinceMs, this.#finishingAtMs);
    return this.#loop.hasReached(quietSinceMs + DEADLINES.stop.leftoversMs);
  }

  #signalLeftovers(): void {
    this.program?.signalGroup(this.spec.stopSignal ?? 'SIGTERM');
  }

  #awaitSignalledLeftovers(): InstanceState | undefined {
    if (this.#inspectGroup() !== 'running') return 'ended';
    if (this.#isGraceOver(chooseLeftoversGraceMs(this.spec, this.#stop))) return this.#escalate();

    this.#explainWait(nameLeftovers(this.spec));
    return undefined;
  }

  #isGraceOver(graceMs: number): boolean {
    const isCutShort = this.#loop.hasReached(this.#hurriedAtMs + DEADLINES.stop.hurriedGraceMs);
    return isCutShort || this.#machine.hasLasted(graceMs);
  }

  #escalate(): InstanceState {
    const isInterrupted = this.#stop && !this.#skipsWaits && isInterruptedBeforeKill(this.spec, this.#stop);
    return isInterrupted ? 'interrupting' : 'killing';
  }

  #interrupt(): void {
    this.#host.say(
      `${this.#label} gets SIGINT, because it did not end at SIGTERM. ${spellField(this.spec, 'stop_signal', 'SIGINT')} would save that wait`,
    );
    this.#send('SIGINT');
  }

  #awaitInterruption(): InstanceState | undefined {
    if (this.#hasGroupEnded()) return 'ended';

    // SIGINT may have gone to the program or only to its leftovers. Their grace periods differ only where the program's is unlimited.
    return this.#isGraceOver(chooseLeftoversGraceMs(this.spec, this.#stop)) ? 'killing' : undefined;
  }

  #kill(): void {
    this.wasKilled = true;
    this.program?.signalGroup('SIGKILL');

    const advice =
      'Give it a stop grace period if it needs more time, or a stop signal if it expects another';
    if (this.ending) {
      this.#host.say(
        `${nameLeftovers(this.spec)} were killed: they did not end at ${this.spec.stopSignal ?? 'SIGTERM'}`,
      );
    } else {
      const signal = chooseSignal(this.spec, this.#getStop());
      this.#host.say(`${this.spec.name} is killed, because it did not end at ${signal}. ${advice}`);
    }
  }

  #awaitDeath(): InstanceState | undefined {
    if (this.#hasGroupEnded()) return 'ended';
    if (!this.#machine.hasLasted(DEADLINES.stop.killMs)) return undefined;

    this.#host.say(
      `${this.#label} has outlasted SIGKILL, so its process group ${this.program?.pid} is left behind`,
    );
    return 'ended';
  }

  #release(): void {
    this.folder?.remove();
    this.folder = undefined;
    if (this.#port?.value) this.#host.ports.release(this.#port.value);
  }

  #awaitRelease(): InstanceState | undefined {
    if (!this.#stop) return undefined;
    const isRecorded = this.#registration.isAnswered || this.#machine.hasLasted(DEADLINES.crash.recordMs);
    return isRecorded ? 'leaving' : undefined;
  }

  /** It also waits for the ids of the exited processes to go. Without an init process, as in a container, they never do. */
  #awaitRemoval(): InstanceState | undefined {
    const { isRemoved, isRegistryAway } = this.#registration;
    const isReaped = !this.program || this.#inspectGroup() === 'gone';
    if (isReaped && (isRemoved || isRegistryAway)) return 'gone';

    const { registryMs, hurriedRegistryMs } = DEADLINES.stop;
    const isHurried = Number.isFinite(this.#hurriedAtMs);
    return this.#machine.hasLasted(isHurried ? hurriedRegistryMs : registryMs) ? 'gone' : undefined;
  }

  #warnIfStillListed(): void {
    if (this.#registration.isRemoved || !this.#registration.hasOfferedCalls) return;
    const outlook = 'It stays listed until its lease ends';
    this.#host.say(`${this.id} was not deregistered, because the registry does not answer. ${outlook}`);
  }

  #send(signal: Signal): void {
    if (TERMINAL_SIGNALS.includes(signal)) this.program?.signalGroup(signal);
    else this.program?.signal(signal);
  }

  #hasGroupEnded(): boolean {
    return this.ending !== undefined && this.#inspectGroup() !== 'running';
  }

  #inspectGroup(): GroupState {
    return this.#group?.readLatest(DEADLINES.pollMs) ?? 'running';
  }

  /** A program that registers itself may have chosen another port than the one that it was given. */
  #findListeningPort(): number {
    const chosen = this.spec.kind === 'self-registering' ? parseUrlPort(this.url ?? '') : undefined;
    return chosen ?? this.#port?.value ?? 0;
  }

  #getStop(): Stop {
    assert(this.#stop !== undefined, 'only a stop leads to this state');
    return this.#stop;
  }

  #explainWait(what: string): void {
    if (this.#machine.hasLasted(DEADLINES.stop.noticeMs)) this.#notices.sayOnce(`waiting for ${what}`);
  }
}
