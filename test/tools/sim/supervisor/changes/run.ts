/** Runs one service with `configs` on several hosts, against simulated programs and a registry that rolls changes out. */
import { SimulatedRegistry } from '../registry.ts';
import { type Result, World } from '../world.ts';
import { hasStarted, Machine, type Surroundings } from './machine.ts';
import { ChangeOracle } from './oracle.ts';
import { drawRunScenario, drawScenario, type Event, type Scenario, writeGoodValues } from './scenario.ts';
import { SimulatedStore } from './store.ts';

/** Every change, and every return from one, has ended this long after the last event. */
const QUIET_MS = 600_000;
/** A slow program stretches every step by some multiple of its start. */
const STARTS_PER_STEP = 4;
const BOOT_MS = 3_000;

export function runChanges(seed: number): Promise<Result> {
  const world = new World(seed, 'changes');
  return playChanges(world, drawScenario(world.prng));
}

export function runLoneServices(seed: number): Promise<Result> {
  const world = new World(seed, 'run');
  return playChanges(world, drawRunScenario(world.prng));
}

export async function playChanges(world: World, scenario: Scenario): Promise<Result> {
  const run = new Run(world, scenario);
  let isOver = false;
  void run.play().then(() => (isOver = true));
  await world.runUntil(() => isOver);

  world.check(isOver, 'deadline', 'a stop never ends');
  return { violation: world.violation, timeline: world.timeline, programs: run.countPrograms() };
}

class Run {
  readonly #around: Surroundings;
  readonly #scenario: Scenario;
  readonly #machines: readonly Machine[];
  #isEnding = false;

  constructor(world: World, scenario: Scenario) {
    const registry = new SimulatedRegistry(world);
    const store = new SimulatedStore(world, registry);
    const oracle = new ChangeOracle(world, registry, store);
    this.#around = { world, registry, store, oracle };
    this.#scenario = scenario;
    this.#machines = scenario.hosts.map(
      (kind, index) => new Machine(this.#around, `h${index}`, kind, scenario.service),
    );
    oracle.machines.push(...this.#machines);

    const { role, configs, health, restart } = scenario.service;
    world.log(
      `a ${role} that restarts ${restart}, is ready by ${health.readiness}, and has ${JSON.stringify(configs)}`,
    );
  }

  countPrograms(): number {
    return this.#machines.flatMap(({ programs }) => programs).length;
  }

  async play(): Promise<void> {
    const { world, registry, store, oracle } = this.#around;
    const { events, lengthMs, service } = this.#scenario;
    for (const [index, event] of events.entries())
      world.clock.schedule(event.atMs + index / 32, () => void this.#perform(event));
    for (const machine of this.#machines) {
      machine.onExit = () => this.#noteExit(machine);
      world.clock.schedule(world.prng.int(1, 2_000), () => machine.boot());
    }

    while (world.nowMs <= lengthMs) {
      await world.answer(undefined, 1_000);
      oracle.survey();
    }
    if (!registry.isUp) registry.setState('up');
    await this.#awaitQuiet();
    for (const machine of this.#machines) oracle.fallback.check(machine);

    world.log('> good values are written');
    store.write(
      writeGoodValues(
        service.configs.flatMap(({ source }) => source),
        0,
      ),
    );
    for (const machine of this.#machines) if (needsRestart(machine)) void this.#reboot(machine);
    await this.#awaitQuiet();
    oracle.checkAgreement();

    this.#isEnding = true;
    await oracle.disturb(Promise.all(this.#machines.map((machine) => machine.shutDown())));
  }

  /** Waits until nothing has happened for longer than any deadline. Programs that crash again and again never get there. */
  async #awaitQuiet(): Promise<void> {
    const { world, oracle } = this.#around;
    const slownessMs = STARTS_PER_STEP * this.#scenario.service.behaviour.loadMs;
    const untilMs = world.nowMs + QUIET_MS + 10 * slownessMs;
    for (let seen = -1; (seen < world.timeline.length || oracle.isCommanded) && world.nowMs < untilMs;) {
      seen = world.timeline.length;
      await world.answer(
        undefined,
        (oracle.machines.every(({ cache }) => hasStarted(cache)) ? 65_000 : 305_000) + slownessMs,
      );
    }
  }

  async #perform(event: Event): Promise<void> {
    const { world, registry, store, oracle } = this.#around;
    const { atMs, ...what } = event;
    world.log(`> ${JSON.stringify(what)}`);
    if (event.type === 'write') return store.write(event);
    if (event.type === 'rollback') return store.rollBack();
    if (event.type === 'registry') return registry.setState(event.state);

    const machine = this.#machines[event.host] as Machine;
    switch (event.type) {
      case 'restart':
      case 'canary':
        return this.#restart(machine, event.type === 'canary');
      case 'Ctrl-C':
        return this.#reboot(machine);
      case 'power cut':
        machine.cutPower();
        return oracle.disturb(this.#bootSoon(machine));
      case 'crash':
        // Nothing would start the program again.
        if (machine.supervisor && machine.spec.restart === 'no') return;
        machine.programs.findLast(({ isAlive }) => isAlive)?.crash();
        return oracle.disturb();
    }
  }

  async #restart(machine: Machine, isCanary: boolean): Promise<void> {
    const { world, oracle, registry, store } = this.#around;
    const { supervisor, spec } = machine;
    if (!supervisor) return;

    // A service that stops first gets its new version without a rollout, which it could not join.
    const rollout = spec.isExclusive ? undefined : 'running';
    const canary = { rollout, fields: { version: `${world.nowMs}` } } as const;
    const next = { ...spec, ...(isCanary && canary) };
    const [wasCalm, sinceMs, writes] = [oracle.isCalm, world.nowMs, store.writes.length];
    const outcome = supervisor
      .restart(next, { timeoutMs: 300_000 }, world.log)
      .catch((error: Error) => error);
    const disturbances = oracle.disturbances + 1;
    await oracle.disturb(outcome);

    const error = await outcome;
    world.log(error instanceof Error ? error.message : `${machine.name} is restarted`);
    const isUndisturbed = wasCalm && oracle.disturbances === disturbances && !registry.wasAwaySince(sinceMs);
    const mustSucceed = isUndisturbed && store.writes.length === writes;
    world.check(
      !mustSucceed || !(error instanceof Error),
      'fallback',
      `the restart of ${machine.name} fails`,
    );
  }

  /** A service manager starts `musterd run` again. */
  #noteExit(machine: Machine): void {
    const { world, oracle } = this.#around;
    if (machine.spec.kind === 'job' || machine.spec.stray === 'job' || this.#isEnding) return;
    world.check(!oracle.isCalm, 'fallback', `a change has ended musterd run on ${machine.name}`);
    void this.#reboot(machine);
  }

  #reboot(machine: Machine): Promise<void> {
    const reboot = async () => {
      if (await machine.shutDown()) await this.#bootSoon(machine);
    };
    return this.#around.oracle.disturb(reboot());
  }

  async #bootSoon(machine: Machine): Promise<void> {
    await this.#around.world.answer(undefined, BOOT_MS);
    if (!this.#isEnding) machine.boot();
  }
}

/** Tells whether only the user can give the programs new values. */
function needsRestart({ spec, supervisor, programs, cache }: Machine): boolean {
  const hasNeverListened =
    spec.kind === 'server' &&
    programs.some(({ isAlive, isListening }) => isAlive && !isListening) &&
    !hasStarted(cache);
  return (
    spec.kind === 'job' ||
    spec.stray !== undefined ||
    spec.behaviour.ignoresReload === true ||
    hasNeverListened ||
    supervisor?.replicas.some(({ status }) => status === 'failed' || status === 'stopped') === true
  );
}
