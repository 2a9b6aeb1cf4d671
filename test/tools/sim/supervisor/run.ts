/** Runs the real supervisor on virtual time, against simulated programs, ports and a registry. */
import assert from 'node:assert/strict';
import { type Host, MainLoop, Supervisor } from '../../../../packages/supervisor/src/index.ts';
import { runChanges, runLoneServices } from './changes/run.ts';
import { Oracle } from './oracle.ts';
import { SimulatedProgram } from './program.ts';
import { type SimulatedListing, SimulatedRegistry } from './registry.ts';
import { drawScenario, type Event, type Version } from './scenario.ts';
import { type Result, World } from './world.ts';

/** A seed stands for three runs: an application on one host, changes of one service's `configs` on several, and the same for the unusual programs of `musterd run`. */
export async function runSupervisorSeed(seed: number): Promise<Result> {
  let programs = 0;
  let last!: Result;
  for (const run of [runApplication, runChanges, runLoneServices]) {
    last = await run(seed);
    programs += last.programs;
    if (last.violation) break;
  }
  return { ...last, programs };
}

export async function runApplication(seed: number): Promise<Result> {
  const world = new World(seed);
  const { services, events } = drawScenario(world.prng);
  const registry = new SimulatedRegistry(world);
  const oracle = new Oracle(world, registry);
  const supervisor = new Supervisor(new MainLoop(world.clock), createHost(world, registry, oracle));
  let takesCommands = false;
  let shutdown = Promise.resolve();
  let isOver = false;

  const perform = async (event: Event) => {
    switch (event.type) {
      case 'restart': {
        if (!takesCommands) return;
        const { version, options } = event;
        world.log(`> restart ${version.key} with ${version.replicas} replicas ${JSON.stringify(options)}`);
        return oracle.checkRestart(version, options, supervisor.restart(version, options, world.log));
      }
      case 'stop':
        if (!takesCommands) return;
        world.log(`> stop ${event.key}`);
        return oracle.checkStop(event.key, supervisor.stop(event.key));
      case 'registry':
        world.log(`> the registry is ${event.state}`);
        return registry.setState(event.state);
      case 'second Ctrl-C':
        world.log('> a second Ctrl-C');
        oracle.checkSecondCtrlC(shutdown);
        return supervisor.hurry();
      case 'shutdown':
        world.log(`> a shutdown by ${event.cause}`);
        shutdown = oracle.checkShutdown(services, () => supervisor.shutDown({ cause: event.cause }));
        await shutdown;
        // A program that starts after the end must be seen too.
        isOver = await world.answer(true, 60_000);
    }
  };

  // No two events have the same time, so that the oracle sees the refusal of one command before the next command.
  for (const [index, event] of events.entries())
    world.clock.schedule(event.atMs + index / 16, () => void perform(event));
  supervisor.start(services).then(
    () => (takesCommands = true),
    (error) => world.log(error.message),
  );
  await world.runUntil(() => isOver);
  return { violation: world.violation, timeline: world.timeline, programs: oracle.programs.length };
}

function createHost(world: World, registry: SimulatedRegistry, oracle: Oracle): Host {
  let lastNumber = 1000;
  const findOwner = (port: number) =>
    oracle.programs.find(({ isAlive, launch }) => isAlive && launch.port === port);
  const refuse = () => assert.fail('these applications have no configs');
  return {
    registry: Object.assign(registry, { followConfig: refuse, requestChangeLock: refuse }),
    configs: { check: refuse, readSaved: refuse, save: refuse },
    say: world.log,
    createId: ({ key }) => `${key}-${++lastNumber}`,
    processes: {
      start(spec, launch) {
        const listing = registry.listings.get(launch.id) as SimulatedListing;
        const program = new SimulatedProgram(world, spec as Version, launch, listing);
        oracle.watch(program);
        return { program, probe: program };
      },
    },
    ports: {
      reserve: () => world.answer(++lastNumber),
      release() {},
      isTaken: (port) => world.answer(findOwner(port)?.isListening === true),
      inspect: (port) =>
        world.answer(
          findOwner(port)?.describePort() ?? { isKnown: true, isListening: false, connections: [] },
        ),
    },
  };
}
