import type {
  CheckResult,
  ConfigValues,
  Launch,
  Signal,
} from '../../../../../packages/supervisor/src/index.ts';
import { SimulatedProgram } from '../program.ts';
import type { SimulatedListing } from '../registry.ts';
import type { Behaviour, Version } from '../scenario.ts';
import type { World } from '../world.ts';
import { type Flaw, findFlaw } from './scenario.ts';

const OWN_FLAWS: Partial<Record<Flaw, Behaviour['flaw']>> = {
  failsToLoad: 'failsToLoad',
  failsToStart: 'failsToLoad',
  hangsLoading: 'hangsLoading',
};

/** A program that behaves as its values say, and reads its files again at SIGHUP. */
export class ConfiguredProgram extends SimulatedProgram {
  /** What is in its folder, or in its variables. */
  files: ConfigValues;
  /** What it has last read. */
  values: ConfigValues;
  hasFolder = true;
  /** The files as they were when it last read them. */
  lastRead: ConfigValues;
  /** Runs when a reload has taken effect. */
  onReload = () => {};
  readonly #world: World;

  constructor(world: World, version: Version, launch: Launch, listing: SimulatedListing) {
    const flaw = findFlaw(launch.values);
    const own = OWN_FLAWS[flaw] ?? 'none';
    const behaviour: Behaviour = { ...version.behaviour, flaw: own };
    super(world, { ...version, behaviour }, launch, listing);
    this.#world = world;
    this.files = launch.values;
    this.values = launch.values;
    this.lastRead = launch.values;
    this.#scheduleLateCrash(behaviour.loadMs);
  }

  /** Whether the program serves, and without errors. */
  get servesWell(): boolean {
    return this.isServing && !this.#isSick && findFlaw(this.values) !== 'answersError';
  }

  get #isSick(): boolean {
    return findFlaw(this.values) === 'hangsLoading';
  }

  override signal(signal: Signal): void {
    if (signal === 'SIGHUP') this.reload();
    else super.signal(signal);
  }

  override async requestAnswer(): Promise<CheckResult> {
    const answer = await super.requestAnswer();
    await this.#world.answer(undefined);
    if (!this.isAlive || this.#isSick) return { health: 'critical', reason: 'it does not answer' };
    return { ...answer, isServerError: findFlaw(this.values) === 'answersError' };
  }

  override async check(): Promise<CheckResult> {
    const result = await super.check();
    return this.#isSick ? { health: 'critical', reason: 'the check fails' } : result;
  }

  /** A program that has not loaded yet has no handler for the signal. */
  reload(): void {
    this.#world.clock.schedule(this.#world.prng.int(1, 500), () => {
      if (!this.isAlive || this.version.behaviour.ignoresReload) return;
      this.lastRead = this.files;
      this.values = this.files;
      this.#world.log(`  ${this.launch.id} reloads ${this.values.map(({ versions }) => versions)}`);
      if (!this.hasLoaded || findFlaw(this.values) === 'failsToLoad') this.crash();
      this.#scheduleLateCrash(0);
      this.onReload();
    });
  }

  #scheduleLateCrash(loadMs: number): void {
    const hasFlaw = () => this.values.some((value) => findFlaw([value]) === 'crashesLate');
    if (hasFlaw())
      this.#world.clock.schedule(loadMs + this.#world.prng.int(1, 9_000), () => hasFlaw() && this.crash());
  }
}
