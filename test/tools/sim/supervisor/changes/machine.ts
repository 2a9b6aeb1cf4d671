/** One host of the service, with its cache and one process of `musterd run` or `musterd up` at a time. */
import type { Clock } from '@muster/base';
import {
  type ChangeLock,
  type ConfigFolder,
  type ConfigValues,
  type Fault,
  type Host,
  LoneService,
  MainLoop,
  type RunningCommand,
  type SavedEntry,
  type ServiceSpec,
  Supervisor,
} from '../../../../../packages/supervisor/src/index.ts';
import type { SimulatedListing, SimulatedRegistry } from '../registry.ts';
import type { Version } from '../scenario.ts';
import type { World } from '../world.ts';
import type { ChangeOracle } from './oracle.ts';
import { ConfiguredProgram } from './program.ts';
import { findFlaw } from './scenario.ts';
import type { SimulatedStore, SimulatedSubscription } from './store.ts';

const LEASE_MS = 15_000;

export type Surroundings = {
  readonly world: World;
  readonly registry: SimulatedRegistry;
  readonly store: SimulatedStore;
  readonly oracle: ChangeOracle;
};

/** What one process has begun, and what a power cut therefore ends. */
type Process = {
  isDead: boolean;
  readonly listings: SimulatedListing[];
  readonly turns: ChangeLock[];
  supervisor?: Supervisor;
  service?: LoneService;
  loop?: MainLoop;
};

export class Machine {
  readonly name: string;
  readonly cache = new Map<string, SavedEntry>();
  readonly programs: ConfiguredProgram[] = [];
  readonly subscriptions: SimulatedSubscription[] = [];
  /** The checks and the reload commands that run. */
  readonly commands = new Set<RunningCommand>();
  spec: Version;
  /** How many of the `programs` earlier processes have started. */
  earlierPrograms = 0;
  /** Runs when `musterd run` has exited with its program. */
  onExit = () => {};

  readonly #around: Surroundings;
  readonly #kind: 'run' | 'up';
  #process: Process | undefined;
  #lastNumber = 0;

  constructor(around: Surroundings, name: string, kind: 'run' | 'up', service: Version) {
    this.#around = around;
    this.#kind = kind;
    this.name = name;
    const spec = { ...service, id: service.id && name };
    this.spec = kind === 'run' ? { ...spec, replicas: 1, restart: 'no' } : spec;
  }

  get isOn(): boolean {
    return this.#process !== undefined;
  }

  get supervisor(): Supervisor | undefined {
    return this.#process?.supervisor;
  }

  boot(): void {
    if (this.#process) return;
    const process: Process = { isDead: false, listings: [], turns: [] };
    const loop = new MainLoop(this.#createClock(process));
    const host = this.#createHost(process);
    this.#process = Object.assign(process, { loop });
    this.earlierPrograms = this.programs.length;
    this.#log(`boots with musterd ${this.#kind}`);

    if (this.#kind === 'up') {
      const supervisor = new Supervisor(loop, host);
      void supervisor.start([this.spec]).then(() => Object.assign(process, { supervisor }));
      return;
    }
    const service = new LoneService(loop, host, this.spec);
    process.service = service;
    service.start();
    void loop.waitUntil(() => service.hasEnded).then(() => this.onExit());
  }

  /** Resolves with false if there was nothing to stop. */
  async shutDown(): Promise<boolean> {
    const process = this.#process;
    const { supervisor, service, loop } = process ?? {};
    if (!supervisor && !service) return false;

    service?.stop({ cause: 'interrupt' });
    await (supervisor?.shutDown({ cause: 'interrupt' }) ?? loop?.waitUntil(() => service?.isGone === true));
    if (this.#process !== process) return false;

    this.#log('has stopped');
    this.#process = undefined;
    this.#around.oracle.checkExit(this);
    return true;
  }

  cutPower(): void {
    const process = this.#process;
    if (!process) return;
    process.isDead = true;
    this.#process = undefined;

    for (const program of this.programs) {
      program.crash();
      program.hasFolder = false;
    }
    this.commands.clear();
    for (const ending of [...this.subscriptions, ...process.listings]) void ending.close();
    this.#around.world.clock.schedule(LEASE_MS, () => {
      for (const turn of process.turns) void turn.end(undefined);
    });
  }

  #createClock(process: Process): Clock {
    const { clock } = this.#around.world;
    const overrides: Partial<Clock> = { defer: (run) => clock.defer(() => process.isDead || run()) };
    return delegate<Clock>(clock, overrides);
  }

  #createHost(process: Process): Host {
    const { world, oracle } = this.#around;
    const findOwner = (port: number) =>
      this.programs.find(({ isAlive, launch }) => isAlive && launch.port === port);
    return {
      say: (text) => this.#log(text),
      createId: () => `${this.name}-${++this.#lastNumber}`,
      registry: this.#createRegistry(process),
      processes: { start: (spec, launch) => this.#start(spec, launch) },
      ports: {
        reserve: () => world.answer(1000 + ++this.#lastNumber),
        release() {},
        isTaken: (port) => world.answer(findOwner(port)?.isListening === true),
        inspect: (port) =>
          world.answer(
            findOwner(port)?.describePort() ?? { isKnown: true, isListening: false, connections: [] },
          ),
      },
      configs: {
        check: (_, values) => this.#check(values),
        readSaved: (_, { source }) => this.cache.get(source.join()),
        save: (_, { source }, value) => {
          oracle.checkSave(value);
          this.cache.set(source.join(), value);
        },
      },
    };
  }

  #createRegistry(process: Process): Host['registry'] {
    const { registry, store, oracle } = this.#around;
    const keep = <T>(list: T[], item: T) => list[list.push(item) - 1] as T;
    return delegate<Host['registry']>(registry, {
      createListing: (spec, id) =>
        keep(process.listings, registry.createListing(spec, id) as SimulatedListing),
      requestChangeLock: () => keep(process.turns, store.requestChangeLock()),
      followConfig: (_, { source }, following) => {
        const subscription = store.subscribe(source.join(), following);
        subscription.onAnswer = (value, answer) => oracle.checkAnswer(this, subscription, value, answer);
        return keep(this.subscriptions, subscription);
      },
    });
  }

  #start(spec: ServiceSpec, launch: ConfiguredProgram['launch']) {
    const { world, registry, oracle } = this.#around;
    const listing = registry.listings.get(launch.id) as SimulatedListing;
    const program = new ConfiguredProgram(world, spec as Version, launch, listing);
    this.#log(`${launch.id} has ${launch.values.map(({ versions }) => versions)}`);
    oracle.watch(this, program);
    this.programs.push(program);

    const folder: ConfigFolder = {
      write: (values) => {
        oracle.checkDelivery(this, program, values);
        program.files = values;
        return undefined;
      },
      listRead: () =>
        spec.configs.flatMap(({ target }, index) =>
          target && program.files[index]?.text === program.lastRead[index]?.text ? [target] : [],
        ),
      run: () => {
        program.reload();
        return this.#run(world.prng.int(1, 2_000), undefined);
      },
      remove: () => {
        world.check(!program.isAlive, 'folders', `the folder of ${launch.id} is removed while it runs`);
        program.hasFolder = false;
      },
    };
    return { program, probe: program, folder };
  }

  #check(values: ConfigValues): RunningCommand {
    const flaws = values.map((value) => findFlaw([value]));
    const { prng } = this.#around.world;
    const durationMs = flaws.includes('hangsCheck') ? undefined : prng.int(1, prng.pick([100, 100, 3_000]));
    return this.#run(durationMs, flaws.includes('failsCheck') ? { reason: 'its check fails' } : undefined);
  }

  /** A command without a duration hangs. */
  #run(durationMs: number | undefined, outcome: Fault | undefined): RunningCommand {
    const fault = Promise.withResolvers<Fault | undefined>();
    const command = { fault: fault.promise, cancel: () => void this.commands.delete(command) };
    this.commands.add(command);
    if (durationMs !== undefined)
      this.#around.world.clock.schedule(
        durationMs,
        () => this.commands.delete(command) && fault.resolve(outcome),
      );
    return command;
  }

  #log(text: string): void {
    this.#around.world.log(`${this.name}: ${text}`);
  }
}

/** Tells whether the cache says that a program has started and served. */
export const hasStarted = (cache: Machine['cache']): boolean =>
  cache.values().some(({ lastStart }) => lastStart);

/** Returns an object that has the methods of `target`, but for some. */
function delegate<T extends object>(target: object, overrides: Partial<T>): T {
  const methods = Object.getOwnPropertyNames(Object.getPrototypeOf(target))
    .filter((name) => typeof Reflect.get(target, name) === 'function')
    .map((name) => [name, Reflect.get(target, name).bind(target)]);
  return { ...Object.fromEntries(methods), ...overrides };
}
