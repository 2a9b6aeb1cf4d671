/**
 * Checks the promise `fallback`. What the programs have done decides whether a machine has had good values.
 * The cache only adds to that, or else a supervisor that remembers nothing would owe nothing.
 */
import type { World } from '../world.ts';
import { hasStarted, type Machine } from './machine.ts';
import type { ConfiguredProgram } from './program.ts';
import { findFlaw } from './scenario.ts';

export class FallbackOracle {
  readonly #world: World;
  readonly #settledMs: number;
  /** Since when each program has served with the good values of its start. */
  readonly #servingSinceMs = new Map<ConfiguredProgram, number>();
  /** The machines on which a program has done that for `settledMs`. */
  readonly #proven = new Set<Machine>();
  /** The programs that bad values have ended before any value had worked on their machine. */
  readonly #failedWithoutFallback = new Set<ConfiguredProgram>();

  constructor(world: World, settledMs: number) {
    this.#world = world;
    this.#settledMs = settledMs;
  }

  /** Call it about once a second. */
  survey(machine: Machine): void {
    const { nowMs } = this.#world;
    for (const program of machine.programs.filter(servesWithGoodStart)) {
      const sinceMs = this.#servingSinceMs.getOrInsert(program, nowMs);
      if (nowMs >= sinceMs + this.#settledMs) this.#proven.add(machine);
    }
  }

  watch(machine: Machine, program: ConfiguredProgram): void {
    void program.exited.then(() => {
      const isBroken = program.failedAtMs !== undefined && findFlaw(program.values) !== 'none';
      if (isBroken && !this.#hasFallback(machine)) this.#failedWithoutFallback.add(program);
    });
  }

  /** Call it long after the last event. */
  check(machine: Machine): void {
    const { name, spec, programs } = machine;
    if (spec.kind === 'job' || spec.stray || !this.#hasFallback(machine)) return;

    const serving = programs.filter(({ isServing }) => isServing);
    const expected = spec.replicas - this.#countEndedForGood(machine);
    this.#world.check(serving.length === expected, 'fallback', `${name} does not serve`);
  }

  #hasFallback(machine: Machine): boolean {
    const isProven = this.#proven.has(machine) && !machine.programs.some(hasPassedWithBadStart);
    return isProven || hasCachedFallback(machine);
  }

  /** Counts the replicas that bad values have ended at their only start, and that `restart: no` leaves stopped. */
  #countEndedForGood({ spec, programs, earlierPrograms }: Machine): number {
    if (spec.restart !== 'no') return 0;

    const replicas = Map.groupBy(programs.slice(earlierPrograms), ({ launch }) => launch.label);
    const hasEnded = (starts: ConfiguredProgram[]) =>
      starts.every((program) => this.#failedWithoutFallback.has(program));
    return [...replicas.values()].filter(hasEnded).length;
  }
}

const servesWithGoodStart = ({ servesWell, launch, values }: ConfiguredProgram): boolean =>
  servesWell &&
  values === launch.values &&
  findFlaw(values) === 'none' &&
  !values.some(({ isTrial }) => isTrial);

/** A flaw that shows only after the start makes a value look like one to fall back on. */
const hasPassedWithBadStart = ({ launch, hasLoaded }: ConfiguredProgram): boolean =>
  hasLoaded && findFlaw(launch.values) !== 'none';

function hasCachedFallback({ cache }: Machine): boolean {
  const started = [...cache.values()].map((saved) => saved.lastStart?.value ?? saved);
  return hasStarted(cache) && findFlaw(started) === 'none';
}
