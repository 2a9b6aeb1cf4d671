/** Checks the `PROMISES` about changes, against what the programs, the caches and the registry see. */
import type { ConfigAnswer, ConfigValues, EntryValue } from '../../../../../packages/supervisor/src/index.ts';
import type { SimulatedRegistry } from '../registry.ts';
import type { World } from '../world.ts';
import { FallbackOracle } from './fallback-oracle.ts';
import { hasStarted, type Machine } from './machine.ts';
import type { ConfiguredProgram } from './program.ts';
import { findFlaw, readContent } from './scenario.ts';
import type { SimulatedStore, SimulatedSubscription } from './store.ts';

/** The supervisor has seen by then that a program serves, and has cached its values. */
const SETTLED_MS = 7_000;

export class ChangeOracle {
  readonly machines: Machine[] = [];
  readonly fallback: FallbackOracle;
  disturbances = 0;
  readonly #world: World;
  readonly #registry: SimulatedRegistry;
  readonly #store: SimulatedStore;
  /** The first program that some values have broken, by those values, its code and the calm period. */
  readonly #firstBroken = new Map<string, ConfiguredProgram>();
  /** The programs that have never had a usable value, and were given one on trial. Its rollback stops them, and they wait again. */
  readonly #triedFirstValue = new WeakSet<ConfiguredProgram>();
  /** Since when all replicas have served, with no mishap since. Whatever stops an instance then is a change. */
  #calmSinceMs: number | undefined;
  #wholeSinceMs: number | undefined;
  #commands = 0;

  constructor(world: World, registry: SimulatedRegistry, store: SimulatedStore) {
    this.#world = world;
    this.#registry = registry;
    this.#store = store;
    this.fallback = new FallbackOracle(world, SETTLED_MS);
  }

  get isCalm(): boolean {
    return this.#calmSinceMs !== undefined && !this.#registry.wasAwaySince(this.#calmSinceMs);
  }

  get isCommanded(): boolean {
    return this.#commands > 0;
  }

  /** Notes something other than a change that may stop an instance, for as long as it lasts. */
  async disturb(lasting?: Promise<unknown>): Promise<void> {
    this.#calmSinceMs = undefined;
    this.#wholeSinceMs = undefined;
    this.disturbances++;
    this.#commands++;
    await lasting;
    this.#commands--;
  }

  /** Looks whether all is well. Call it about once a second. */
  survey(): void {
    for (const machine of this.machines) this.fallback.survey(machine);

    const { nowMs } = this.#world;
    const isWhole = (machine: Machine) =>
      hasStarted(machine.cache) &&
      listAlive(machine).length === machine.spec.replicas &&
      listAlive(machine).every((program) => program.servesWell && findFlaw(program.values) === 'none');
    const isWell =
      this.#commands === 0 && !this.#registry.wasAwaySince(nowMs - 1_000) && this.machines.every(isWhole);
    this.#wholeSinceMs = isWell ? (this.#wholeSinceMs ?? nowMs) : undefined;
    if (!this.isCalm && nowMs >= (this.#wholeSinceMs ?? nowMs) + SETTLED_MS) this.#calmSinceMs = nowMs;
  }

  watch(machine: Machine, program: ConfiguredProgram): void {
    const { version, launch, listing } = program;
    const hasTwin = listAlive(machine).length > 0;
    this.#world.check(
      !(version.isExclusive && hasTwin),
      'exclusive',
      `${launch.id} starts beside another copy`,
    );
    this.#checkOnce(machine, program);
    this.fallback.watch(machine, program);
    this.checkDelivery(machine, program, launch.values);
    const followsStop = machine.programs.at(-1)?.signalledAtMs !== undefined;
    if (version.isExclusive && followsStop) this.#checkContainment(program);

    for (const value of launch.values) {
      const hasCrashed = (other: ConfiguredProgram) =>
        other.failedAtMs !== undefined && other.values.some(({ versions }) => versions === value.versions);
      const isRepeated = !this.#store.everPromoted.has(value.versions) && machine.programs.some(hasCrashed);
      this.#world.check(!isRepeated, 'promoted', `${launch.id} starts with ${value.versions} after a crash`);
    }

    listing.onDrain = () =>
      this.#checkAvailability(program, version.isExclusive || version.kind === 'worker');
    program.onReload = () => {
      if (findFlaw(program.values) !== 'failsToStart') this.#checkContainment(program);
      if (!program.servesWell) this.#checkAvailability(program, true);
    };
    // A program that crashes after it has served is beyond any order of steps.
    void program.exited.then(() => {
      if (findFlaw(program.values) === 'crashesLate') void this.disturb();
    });
  }

  /** Checks the values that a program starts with, or that are written into its folder. */
  checkDelivery(machine: Machine, { launch }: ConfiguredProgram, values: ConfigValues): void {
    for (const value of values) {
      const what = `${launch.id} gets ${value.versions || 'no value'}`;
      this.#world.check(value.text !== undefined && !findFlaw([value]).endsWith('Check'), 'refused', what);

      const isForTrial = value.isTrial && machine.spec.kind !== 'job';
      this.#world.check(isForTrial || this.#store.everPromoted.has(value.versions), 'promoted', what);
    }
    this.#checkWhole(launch.id, values);
  }

  checkSave({ text, versions }: EntryValue): void {
    this.#world.check(
      text === undefined || this.#store.everPromoted.has(versions),
      'promoted',
      `${versions} is cached`,
    );
  }

  checkAnswer(
    machine: Machine,
    subscription: SimulatedSubscription,
    value: EntryValue,
    { state, reason = '' }: ConfigAnswer,
  ): void {
    const { instanceId, following, name } = subscription;
    this.#world.log(`  ${following.reader?.id} says ${state} of ${value.versions || `no ${name}`}`);
    const flaw = findFlaw([value]);
    this.#world.check(
      state !== 'accepted' || !flaw.endsWith('Check'),
      'refused',
      `${value.versions} is accepted`,
    );

    const isFlawless = this.#store.writes.every(({ flaws }) =>
      Object.values(flaws).every((own) => own === 'none'),
    );
    const isBlameless = isFlawless && this.disturbances === 0 && !machine.spec.behaviour.ignoresReload;
    this.#world.check(
      state !== 'failed' || !isBlameless,
      'patience',
      `${value.versions} has failed, because ${reason}`,
    );

    const isMisnamed = this.isCalm && flaw === 'answersError' && /did not become ready/.test(reason);
    const isAlone = machine.spec.configs.length === 1;
    this.#world.check(!(isMisnamed && isAlone), 'taken', `${value.versions} has failed, because ${reason}`);

    // Nothing runs until all entries have a value.
    const program = machine.programs.findLast(({ launch }) => launch.id === instanceId);
    const hasAll = machine.cache.size === machine.spec.configs.length;
    if (state !== 'taken' || value.text === undefined || (!program?.isAlive && !hasAll)) return;

    const hasValue = program?.hasLoaded && program.values.some(({ versions }) => versions === value.versions);
    this.#world.check(hasValue === true, 'taken', `${instanceId} lacks ${value.versions}`);
    if (!this.isCalm || !program) return;

    const isSound = flaw === 'none' || flaw === 'crashesLate' || flaw === 'failsToStart';
    this.#world.check(isSound, 'taken', `${instanceId} does not work with ${value.versions}`);
    const twins = listAlive(machine).filter(({ launch }) => launch.label === program.launch.label);
    this.#world.check(twins.length <= 1, 'taken', `the predecessor of ${instanceId} still runs`);
  }

  checkExit({ name, programs, commands, subscriptions }: Machine): void {
    for (const { isAlive, hasFolder, launch } of programs) {
      this.#world.check(!isAlive, 'outlives', `${launch.id} outlives its supervisor`);
      this.#world.check(!hasFolder, 'folders', `the folder of ${launch.id} is left`);
    }
    this.#world.check(commands.size === 0, 'folders', `a command of ${name} is left`);
    this.#world.check(
      subscriptions.every(({ isClosed }) => isClosed),
      'outlives',
      `a reader of ${name} has not left`,
    );
  }

  /** Call it long after good values were written. */
  checkAgreement(): void {
    const promoted = [...this.#store.promoted.values()];
    const hasAll = (values: Iterable<EntryValue>) =>
      promoted.every(({ versions }) => [...values].some((value) => value.versions === versions));
    for (const machine of this.machines) {
      const { name, spec, programs, cache, subscriptions } = machine;
      if (spec.stray) {
        this.#world.check(
          hasAll(programs.at(-1)?.values ?? []),
          'agreement',
          `${name} has started with old values`,
        );
        continue;
      }

      const current = programs.filter(
        (program) => (program.servesWell || program.hasCompleted) && hasAll(program.values),
      );
      const isWhole = spec.kind === 'job' ? current.length > 0 : current.length === spec.replicas;
      this.#world.check(isWhole, 'agreement', `${name} has ${current.length} programs with the last values`);
      this.#world.check(hasAll([...cache.values()]), 'agreement', `the cache of ${name} is behind`);

      const readers = subscriptions.filter(({ isClosed, following }) => !isClosed && following.reader);
      const taken = readers.filter((reader) => reader.findAnswer(reader.take) === 'taken');
      const expected = spec.kind === 'job' ? 0 : spec.replicas * promoted.length;
      this.#world.check(
        taken.length === expected && readers.length === expected,
        'agreement',
        `${name} has not answered`,
      );
    }
  }

  #checkOnce({ programs, earlierPrograms, cache }: Machine, program: ConfiguredProgram): void {
    const { version, launch } = program;
    if (!version.isFromFlags || (version.kind !== 'job' && !version.stray)) return;

    const earlier = programs.slice(earlierPrograms).filter((other) => !this.#triedFirstValue.has(other));
    this.#world.check(earlier.length === 0, 'once', `${launch.id} is the second start of one musterd run`);
    if (cache.size === 0 && launch.values.some(({ isTrial }) => isTrial)) this.#triedFirstValue.add(program);
  }

  /** A lone instance cannot avoid a gap if it must be interrupted. */
  #checkAvailability(program: ConfiguredProgram, isInterrupted: boolean): void {
    const total = this.machines.reduce((sum, { spec }) => sum + spec.replicas, 0);
    if (!this.isCalm || (total === 1 && isInterrupted)) return;

    const others = this.machines.flatMap(listAlive).filter((other) => other !== program);
    this.#world.check(
      others.some(({ servesWell }) => servesWell),
      'available',
      `${program.launch.id} was the last to serve`,
    );
  }

  #checkContainment(program: ConfiguredProgram): void {
    const { launch, values, version } = program;
    const flaw = findFlaw(values);
    const isTrial = values.some((value) => value.isTrial);
    if (!this.isCalm || isTrial || flaw === 'none' || flaw === 'crashesLate') return;

    const versions = values.map((value) => value.versions).join();
    const attempt = `${versions} ${version.fields.version} ${this.#calmSinceMs}`;
    const first = this.#firstBroken.get(attempt) ?? program;
    this.#firstBroken.set(attempt, first);
    this.#world.check(first === program, 'contained', `${launch.id} is broken by ${versions} too`);
  }

  /** After a failure, a program may rightly combine the values that work. */
  #checkWhole(id: string, values: ConfigValues): void {
    const { writes } = this.#store;
    const isFlawless = writes.every(({ flaws }) => Object.values(flaws).every((flaw) => flaw === 'none'));
    if (!isFlawless || !this.isCalm) return;

    const numbers = values.map((value) => readContent(value).write);
    const newest = Math.max(...numbers);
    const isJoint = Object.keys(writes[newest]?.flaws ?? {}).length === values.length;
    const isWhole = !isJoint || numbers.every((number) => number === newest);
    this.#world.check(isWhole, 'together', `${id} gets the writes ${numbers}`);
  }
}

const listAlive = ({ programs }: Machine): ConfiguredProgram[] => programs.filter(({ isAlive }) => isAlive);
