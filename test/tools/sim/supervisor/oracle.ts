/** Checks the `PROMISES`. Its durations are those of docs/reference/application.md, and deliberately not taken from the supervisor. */
import type { Dependency, RestartOptions, Signal } from '../../../../packages/supervisor/src/index.ts';
import type { SimulatedProgram } from './program.ts';
import type { SimulatedRegistry } from './registry.ts';
import type { Version } from './scenario.ts';
import type { World } from './world.ts';

const GRACE_MS = 10_000;
const HURRIED_GRACE_MS = 2_000;
/** The time for polls, for SIGKILL to act, and for a registry that hangs. */
const SLACK_MS = 5_500;

/** A restart that the supervisor has accepted. */
type Replacement = {
  readonly version: Version;
  readonly options: RestartOptions;
  readonly sinceMs: number;
  /** The programs that served when it began. */
  readonly found: readonly SimulatedProgram[];
  isCancelled: boolean;
};

/** A version that cannot run beside the old one cannot keep to the share of its rollout. */
const mustExceedShare = ({ isExclusive, rollout }: Version): boolean => isExclusive && rollout === 'running';

export class Oracle {
  readonly programs: SimulatedProgram[] = [];
  readonly #world: World;
  readonly #registry: SimulatedRegistry;
  readonly #replacements = new Map<string, Replacement>();
  /** The services that a command has named, and among them those that have been scaled to nothing. */
  readonly #commanded = new Set<string>();
  readonly #emptied = new Set<string>();
  /** When a database has had its SIGINT, which begins a second grace period. */
  readonly #interruptedAtMs = new Map<SimulatedProgram, number>();
  /** The servers that had their signal during a download, because their `finish` was too short. */
  readonly #cut = new Set<SimulatedProgram>();
  #isShuttingDown = false;
  #hurriedAtMs = Number.POSITIVE_INFINITY;

  constructor(world: World, registry: SimulatedRegistry) {
    this.#world = world;
    this.#registry = registry;
  }

  /** Checks the start of a program, and everything that later happens to it. */
  watch(program: SimulatedProgram): void {
    const { version, launch, listing } = program;
    const hasTwin = this.#listAlive(version.key).length > 0;
    this.#world.check(
      !(version.isExclusive && hasTwin),
      'exclusive',
      `${launch.id} starts beside another copy`,
    );
    this.#world.check(!this.#isShuttingDown, 'outlives', `${launch.id} starts during the shutdown`);
    for (const dependency of version.dependsOn)
      this.#world.check(
        this.#hasBeenMet(dependency),
        'order',
        `${launch.id} starts before ${dependency.key}`,
      );

    this.programs.push(program);
    program.onSignal = (signal) =>
      signal === 'SIGKILL' ? this.#checkKill(program) : this.#checkSignal(program, signal);
    listing.onDrain = () => this.#checkDrain(program);
    listing.onUpdate = ({ status, health }) => {
      const isOffered = version.kind === 'server' && status === 'up' && health === 'passing';
      this.#world.check(!isOffered || program.hasLoaded, 'ready', `${launch.id} is offered while it loads`);
    };
  }

  async checkRestart(version: Version, options: RestartOptions, restart: Promise<string[]>): Promise<void> {
    const { key } = version;
    const ended = restart.catch((error: Error) => error);
    if (this.#replacements.has(key) || this.#isShuttingDown) return;

    const replacement = {
      version,
      options,
      sinceMs: this.#world.nowMs,
      found: this.#listServing(key),
      isCancelled: false,
    };
    this.#replacements.set(key, replacement);
    this.#commanded.add(key);
    if (version.replicas === 0) this.#emptied.add(key);
    this.#expectEnd(`the restart of ${key}`, ended, 420_000);

    const outcome = await ended;
    this.#replacements.delete(key);
    this.#world.log(outcome instanceof Error ? outcome.message : `${key} is restarted`);
    if (replacement.isCancelled) return;
    if (outcome instanceof Error) this.#checkFailure(replacement, outcome);
    else this.#checkSuccess(replacement, outcome);
  }

  async checkStop(key: string, stop: Promise<unknown>): Promise<void> {
    const ended = stop.catch(() => {});
    if (this.#isShuttingDown) return;
    this.#commanded.add(key);
    const replacement = this.#replacements.get(key);
    if (replacement) replacement.isCancelled = true;

    const alive = this.#listAlive(key);
    this.#expectEnd(`the stop of ${key}`, ended, computeStopMs(alive));
    await ended;
    this.#world.check(
      !alive.some(({ isAlive }) => isAlive),
      'outlives',
      `a program outlives the stop of ${key}`,
    );
  }

  async checkShutdown(services: readonly Version[], shutDown: () => Promise<unknown>): Promise<void> {
    this.#checkProgress(services);
    this.#isShuttingDown = true;
    for (const replacement of this.#replacements.values()) replacement.isCancelled = true;

    // At worst, each service waits for all others.
    const limitMs = services.reduce((sum, { key }) => sum + computeStopMs(this.#listAlive(key)), 0);
    const ended = shutDown();
    this.#expectEnd('the shutdown', ended, limitMs);
    await ended;

    for (const { isAlive, launch } of this.programs)
      this.#world.check(!isAlive, 'outlives', `${launch.id} outlives the shutdown`);
    for (const [id, { isClosed, status, leftAtMs }] of this.#registry.listings) {
      const isRemoved = isClosed && (status === undefined || this.#registry.wasAwaySince(leftAtMs));
      this.#world.check(isRemoved, 'outlives', `${id} stays listed`);
    }
  }

  checkSecondCtrlC(shutdown: Promise<void>): void {
    this.#hurriedAtMs = this.#world.nowMs;
    this.#expectEnd('the hurried shutdown', shutdown, HURRIED_GRACE_MS + SLACK_MS);
  }

  #hasBeenMet({ key, condition, isRequired }: Dependency): boolean {
    if (!isRequired || this.#emptied.has(key)) return true;
    const programs = this.#list(key);
    if (condition === 'service_started') return programs.length > 0;
    return programs.some((program) =>
      condition === 'service_healthy' ? program.hasLoaded : program.hasCompleted,
    );
  }

  #checkDrain(program: SimulatedProgram): void {
    const { version, launch } = program;
    if (this.#isShuttingDown && !this.#isHurried && !this.#commanded.has(version.key)) {
      const user = this.programs.find(
        (other) => other.isAlive && other.version.dependsOn.some(({ key }) => key === version.key),
      );
      this.#world.check(!user, 'order', `${launch.id} is drained while ${user?.launch.id} needs it`);
    }

    const replacement = this.#replacements.get(version.key);
    if (!replacement || replacement.isCancelled || version.isExclusive || replacement.version.replicas === 0)
      return;
    if (!replacement.found.includes(program) || !program.isServing) return;
    const hasServed = (other: SimulatedProgram) =>
      other.version === replacement.version &&
      other.hasLoaded &&
      (version.kind !== 'server' || other.listing.wasOffered);
    this.#world.check(
      this.programs.some(hasServed),
      'overlap',
      `${launch.id} is drained before a successor serves`,
    );
  }

  #checkSignal(program: SimulatedProgram, signal: Signal): void {
    if (this.#isHurried) return;
    const { version, launch, listing } = program;
    const isOverdue = this.#world.nowMs >= (program.signalledAtMs ?? Number.POSITIVE_INFINITY) + GRACE_MS;
    const usual = version.role === 'database' && isOverdue ? 'SIGINT' : 'SIGTERM';
    this.#world.check(signal === (version.stopSignal ?? usual), 'grace', `${launch.id} gets ${signal}`);
    if (usual === 'SIGINT') this.#interruptedAtMs.set(program, this.#world.nowMs);

    if (version.kind !== 'server' || !listing.wasOffered || this.#registry.wasAwaySince(listing.leftAtMs))
      return;
    this.#world.check(
      listing.drainedAtMs !== undefined,
      'drain',
      `${launch.id} gets its signal before its drain has ended`,
    );
    if (!program.hasRequestInFlight || version.finishMs === 0) return;

    const hasHadFinish =
      this.#world.nowMs >= (listing.drainedAtMs ?? 0) + (version.finishMs ?? Number.POSITIVE_INFINITY);
    this.#world.check(hasHadFinish, 'drain', `${launch.id} loses a request`);
    this.#cut.add(program);
  }

  #checkKill(program: SimulatedProgram): void {
    const { version, launch, signalledAtMs } = program;
    this.#world.check(signalledAtMs !== undefined, 'grace', `${launch.id} is killed without a signal`);
    const dueAtMs = Math.min(
      (this.#interruptedAtMs.get(program) ?? signalledAtMs ?? 0) + (version.graceMs ?? GRACE_MS),
      this.#hurriedAtMs + HURRIED_GRACE_MS,
    );
    this.#world.check(
      this.#world.nowMs >= dueAtMs,
      'grace',
      `${launch.id} is killed within its grace period`,
    );
  }

  #checkSuccess({ version, found }: Replacement, cut: readonly string[]): void {
    const { key, kind, replicas } = version;
    const unreported = found.find((program) => this.#cut.has(program) && !cut.includes(program.launch.label));
    this.#world.check(
      !unreported,
      'success',
      `the restart does not say that it has cut ${unreported?.launch.id}`,
    );

    // An old program that fails, or that was not ready yet for the supervisor, is no measure for the new one.
    const isMeasure = ({ version: { behaviour, health, kind } }: SimulatedProgram) =>
      kind === 'server' &&
      health.readiness === 'answer' &&
      behaviour.flaw === 'none' &&
      !behaviour.answersError;
    this.#world.check(
      !(version.behaviour.answersError && replicas > 0 && !version.rollout && found.some(isMeasure)),
      'success',
      `${key} now answers with an error`,
    );

    const hasReplacedServer =
      kind === 'server' && replicas > 0 && found.some(({ failedAtMs }) => failedAtMs === undefined);
    this.#world.check(
      !hasReplacedServer || version.rollout !== 'rolled-back',
      'success',
      `${key} now has a version that was rolled back`,
    );

    this.#world.check(
      !hasReplacedServer || !mustExceedShare(version),
      'success',
      `${key} now gives all calls to a version that is to have a share`,
    );

    const own = this.#list(key).filter((program) => program.version === version);
    const works = (program: SimulatedProgram) =>
      kind === 'job' ? program.hasCompleted : program.isServing || this.#hasFailedUnnoticed(program);
    this.#world.check(
      own.filter(works).length >= replicas,
      'success',
      `${key} is said to be restarted, but does not work`,
    );

    const hasOld = this.#listAlive(key).some((program) => program.version !== version);
    this.#world.check(!hasOld, 'outlives', `an old program outlives the restart of ${key}`);
  }

  #checkFailure({ version, options, found, sinceMs }: Replacement, error: Error): void {
    const { key, behaviour } = version;
    const hasTime = (options.timeoutMs ?? 0) >= 15_000;
    const isSound =
      behaviour.flaw === 'none' &&
      (!behaviour.answersError ||
        this.#list(key).every((program) => program.version.behaviour.answersError)) &&
      hasTime &&
      !options.isCanary &&
      !version.isRefused &&
      version.rollout !== 'rolled-back' &&
      !mustExceedShare(version) &&
      version.dependsOn.length === 0;
    const wasAway = this.#registry.wasAwaySince(sinceMs);
    this.#world.check(
      !isSound || wasAway || /already/.test(error.message),
      'success',
      `a sound version of ${key} fails`,
    );

    // The supervisor cannot answer for an old program that fails by itself.
    const failed = this.#list(key).filter(
      ({ hasLoaded, failedAtMs = -1 }) => hasLoaded && failedAtMs >= sinceMs,
    );
    if (failed.some((program) => program.version !== version)) return;

    // Without a registry, a restored program runs but cannot be offered.
    const left = wasAway ? this.#listAlive(key).filter(({ hasLoaded }) => hasLoaded) : this.#listServing(key);
    const unnoticed = failed.filter((program) => program.isAlive && this.#hasFailedUnnoticed(program));
    this.#world.check(
      new Set([...left, ...unnoticed]).size >= found.length,
      'capacity',
      `${key} had ${found.length} instances, and has ${left.length}`,
    );
  }

  /** A crash shows at once, and a sickness after up to two checks. */
  #hasFailedUnnoticed({ version, hasLoaded, failedAtMs }: SimulatedProgram): boolean {
    if (!hasLoaded || failedAtMs === undefined) return false;
    const unnoticedMs = version.behaviour.flaw === 'sickensLate' ? 10_500 : 0;
    return this.#world.nowMs - failedAtMs <= unnoticedMs;
  }

  #checkProgress(services: readonly Version[]): void {
    const isUndisturbed = this.#commanded.size === 0;
    const latestStartMs = this.#world.nowMs - 15_000 * services.length;
    const hasHadTime = latestStartMs > 0 && !this.#registry.wasAwaySince(latestStartMs);
    if (!isUndisturbed || !hasHadTime || services.some(({ behaviour }) => behaviour.flaw !== 'none')) return;

    const hasRefusal = services.some(({ isRefused }) => isRefused);
    const expected = services.filter(
      ({ isRefused, dependsOn }) => !isRefused && !(hasRefusal && dependsOn.length > 0),
    );
    for (const { key, replicas } of expected) {
      const up = this.#list(key).filter((program) => program.isServing || program.hasCompleted);
      this.#world.check(
        up.length === replicas,
        'progress',
        `${key} has ${up.length} of ${replicas} instances`,
      );
    }
  }

  #expectEnd(what: string, ended: Promise<unknown>, limitMs: number): void {
    const { clock } = this.#world;
    const timer = clock.schedule(limitMs, () =>
      this.#world.check(false, 'deadline', `${what} takes over ${limitMs} ms`),
    );
    void ended.then(() => clock.cancel(timer));
  }

  get #isHurried(): boolean {
    return Number.isFinite(this.#hurriedAtMs);
  }

  #list(key: string): SimulatedProgram[] {
    return this.programs.filter(({ version }) => version.key === key);
  }

  #listAlive(key: string): SimulatedProgram[] {
    return this.#list(key).filter(({ isAlive }) => isAlive);
  }

  #listServing(key: string): SimulatedProgram[] {
    return this.#list(key).filter(({ isServing }) => isServing);
  }
}

/** Returns the longest time in which programs that are stopped together may end and be deregistered. */
function computeStopMs(programs: readonly SimulatedProgram[]): number {
  const times = programs.map(({ version }) => {
    const { lingerMs = 0, finishMs, graceMs = GRACE_MS, behaviour, scheme } = version;
    const drainMs = 8_500;
    const isQuiet = behaviour.connection === 'none' || (behaviour.connection === 'idle' && scheme === 'tcp');
    const usualMs = isQuiet ? drainMs : 30_000;
    const signalMs = lingerMs + (finishMs === undefined ? usualMs : drainMs + finishMs);
    // A server whose wrapper has gone may first finish its requests, and then gets a signal of its own.
    const wrapperMs = behaviour.isWrapped ? graceMs : 0;
    const interruptMs = scheme === 'tcp' ? graceMs : 0;
    const cutNoticeMs = isQuiet ? 0 : 1_000;
    return signalMs + cutNoticeMs + wrapperMs + graceMs + interruptMs;
  });
  return Math.max(0, ...times) + SLACK_MS;
}
