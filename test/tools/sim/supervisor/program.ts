import type {
  CheckResult,
  ExitStatus,
  GroupState,
  InstanceProbe,
  Launch,
  Location,
  PortUsage,
  Program,
  Signal,
} from '../../../../packages/supervisor/src/index.ts';
import type { SimulatedListing } from './registry.ts';
import type { Behaviour, Version } from './scenario.ts';
import type { World } from './world.ts';

/** The connections that end by themselves do so this long after their instance was drained. */
const ENDS_AFTER_MS: Partial<Record<Behaviour['connection'], number>> = { request: 3_000, download: 20_000 };

const CLOSED: Location = { obstacle: 'program', reason: 'the port is closed' };

const CONNECTIONS = {
  none: [],
  request: [{ isAnswered: false, quietMs: 9_000 }],
  download: [{ isAnswered: true, quietMs: 1_000 }],
  unanswered: [{ isAnswered: false, quietMs: 9_000 }],
  idle: [{ isAnswered: true, quietMs: 9_000 }],
  stream: [{ isAnswered: true, quietMs: 0 }],
};

/** A program that behaves as its version says, and perhaps a wrapper around it. */
export class SimulatedProgram implements Program, InstanceProbe {
  readonly version: Version;
  readonly launch: Launch;
  readonly listing: SimulatedListing;
  readonly pid = 1;
  /** Whether the program itself runs, whatever has become of its wrapper. */
  isAlive = true;
  hasLoaded = false;
  hasCompleted = false;
  /** When the program itself first had a signal. */
  signalledAtMs: number | undefined;
  /** When the program has crashed, or has become sick. */
  failedAtMs: number | undefined;
  /** Runs before any signal takes effect. */
  onSignal = (_: Signal) => {};

  readonly #world: World;
  readonly #exit = Promise.withResolvers<ExitStatus>();
  readonly exited = this.#exit.promise;
  readonly #firstAnswer = Promise.withResolvers<CheckResult>();
  #hasWrapper: boolean;

  constructor(world: World, version: Version, launch: Launch, listing: SimulatedListing) {
    this.#world = world;
    this.version = version;
    this.launch = launch;
    this.listing = listing;
    this.#hasWrapper = version.behaviour.isWrapped;
    this.#log(`starts as version ${version.fields.version}: ${JSON.stringify(version.behaviour)}`);
    this.#schedule(version.behaviour.loadMs, () => this.#finishLoading());
  }

  /** Whether the program does its work and, if the supervisor registers it, gets calls. */
  get isServing(): boolean {
    const isOffered = this.version.kind !== 'server' || this.listing.status === 'up';
    return this.#works && isOffered && this.signalledAtMs === undefined && !this.listing.isLeaving;
  }

  get isListening(): boolean {
    return (
      this.isAlive &&
      !this.version.stray &&
      this.signalledAtMs === undefined &&
      (this.hasLoaded || this.version.behaviour.opensPortEarly)
    );
  }

  get hasRequestInFlight(): boolean {
    const { wasOffered, drainedAtMs = Number.NEGATIVE_INFINITY } = this.listing;
    const lastsMs = ENDS_AFTER_MS[this.version.behaviour.connection] ?? Number.NEGATIVE_INFINITY;
    return this.#works && wasOffered && this.#world.nowMs < drainedAtMs + lastsMs;
  }

  get #works(): boolean {
    return this.isAlive && this.hasLoaded && this.failedAtMs === undefined;
  }

  describePort(): PortUsage {
    const { connection } = this.version.behaviour;
    const isConnected = connection in ENDS_AFTER_MS ? this.hasRequestInFlight : this.hasLoaded;
    return {
      isKnown: true,
      isListening: this.isListening,
      connections: isConnected ? CONNECTIONS[connection] : [],
    };
  }

  signal(signal: Signal): void {
    this.#deliver(signal, !this.#hasWrapper);
  }

  signalGroup(signal: Signal): void {
    this.#deliver(signal, true);
  }

  inspectGroup(): Promise<GroupState> {
    return this.#world.answer(this.isAlive ? 'running' : 'gone');
  }

  readTail(): string {
    return '';
  }

  locate(): Promise<Location> {
    const url = `${this.version.scheme}://host:${this.launch.port}`;
    if (this.isListening) return this.#world.answer({ url });
    // Slow answers for a program that never listens keep long runs cheap.
    const { stray, behaviour } = this.version;
    if (stray) return this.#world.answer(CLOSED, 9_000);

    const delayMs = behaviour.flaw === 'none' && behaviour.loadMs <= 12_000 ? undefined : 900;
    return this.#world.answer(CLOSED, delayMs);
  }

  /** The request waits in the kernel's queue while the program loads. */
  requestAnswer(): Promise<CheckResult> {
    return this.#firstAnswer.promise;
  }

  check(): Promise<CheckResult> {
    const passes = this.version.health.readiness === 'check' ? this.#works : this.isListening;
    return this.#world.answer(
      passes ? { health: 'passing' } : { health: 'critical', reason: 'the check fails' },
    );
  }

  close(): void {}

  /** Ends the program at once, as a fault of its own does. */
  crash(): void {
    if (!this.isAlive) return;
    this.failedAtMs = this.#world.nowMs;
    this.#end({ status: 3 });
  }

  #finishLoading(): void {
    const { flaw, flawMs } = this.version.behaviour;
    if (flaw === 'hangsLoading' || this.signalledAtMs !== undefined) return;
    if (flaw === 'failsToLoad') return this.#fail();

    this.hasLoaded = true;
    this.#log('has loaded');
    this.#firstAnswer.resolve({ health: 'passing', isServerError: this.version.behaviour.answersError });
    if (flaw !== 'none') this.#schedule(flawMs, () => this.#fail());
    if (this.version.kind !== 'job' && this.version.stray !== 'job') return;

    this.hasCompleted = true;
    this.#end({ status: 0 });
  }

  #fail(): void {
    this.failedAtMs = this.#world.nowMs;
    if (this.version.behaviour.flaw === 'sickensLate') this.#log('is sick');
    else this.#end({ status: 3 });
  }

  #deliver(signal: Signal, reachesProgram: boolean): void {
    if (!this.isAlive) return;
    this.#log(`gets ${signal}${reachesProgram ? '' : ' at its wrapper'}`);
    this.onSignal(signal);

    if (this.#hasWrapper) this.#exit.resolve({ signal });
    this.#hasWrapper = false;
    if (!reachesProgram) return;

    this.signalledAtMs ??= this.#world.nowMs;
    if (signal === 'SIGKILL') this.#schedule(this.#world.prng.int(1, 400), () => this.#end({ signal }));
    else this.#schedule(this.version.behaviour.exitMs, () => this.#end({ status: 0 }));
  }

  #end(ending: ExitStatus): void {
    this.isAlive = false;
    this.#log(`ends with ${ending.signal ?? ending.status}`);
    this.#firstAnswer.resolve({ health: 'critical', reason: 'the connection was reset' });
    this.#exit.resolve(ending);
  }

  #schedule(delayMs: number, act: () => void): void {
    if (!Number.isFinite(delayMs)) return;
    this.#world.clock.schedule(delayMs, () => {
      if (this.isAlive) act();
    });
  }

  #log(text: string): void {
    this.#world.log(`  ${this.launch.id} ${text}`);
  }
}
