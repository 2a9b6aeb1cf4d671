import type { Reduction } from './reduction.ts';
import { type RunResult, runSeed } from './run.ts';
import { settingsOf } from './settings.ts';

const RUNS_MAX = 150;
/** Without it members whose data is lost are never replaced, which is no bug. */
const KEPT = ['caretaker'];

/** Removes every part of a failing run without which the same oracle still fails. */
class Shrinker {
  readonly #seed: number;
  #left: Reduction;
  #best: RunResult;
  #runs = 0;

  constructor(failed: RunResult, left: Reduction) {
    this.#left = left;
    this.#seed = failed.seed;
    this.#best = failed;
  }

  async run(): Promise<Reduction> {
    const settings = { ...settingsOf(this.#seed), ...this.#left };
    await this.#shorten(settings.faultMs);
    await this.#thin(this.#best.injected, (injections) => ({ injections }));
    const kept = settings.workloads.filter((name) => KEPT.includes(name));
    const others = settings.workloads.filter((name) => !KEPT.includes(name));
    await this.#thin(others, (workloads) => ({ workloads: [...kept, ...workloads] }));
    for (let clients = 1; clients < settings.clients; clients++) if (await this.#fails({ clients })) break;
    for (let members = 1; members < settings.members; members += 2) if (await this.#fails({ members })) break;
    // With less around them, fewer faults may do, and less time.
    await this.#thin(this.#best.injected, (injections) => ({ injections }));
    await this.#shorten(this.#left.faultMs ?? settings.faultMs);
    return this.#left;
  }

  /** Ends the fault phase as early as possible, trying the time of the failure first. */
  async #shorten(faultMs: number): Promise<void> {
    const { virtualMs } = this.#best;
    if (virtualMs < faultMs && (await this.#fails({ faultMs: virtualMs + 1 }))) return;
    for (const share of [0.25, 0.5, 0.75]) {
      if (await this.#fails({ faultMs: Math.ceil(faultMs * share) })) return;
    }
  }

  /** Leaves out halves, quarters and so on down to single items (Zeller and Hildebrandt's delta debugging, 2002). */
  async #thin<T>(all: readonly T[], reduction: (items: readonly T[]) => Reduction): Promise<void> {
    let items = all;
    for (let size = Math.ceil(items.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
      for (let at = 0; at < items.length;) {
        const rest = items.toSpliced(at, size);
        if (await this.#fails(reduction(rest))) items = rest;
        else at += size;
      }
    }
  }

  /** Tries a further reduction, and keeps it if the run still fails. */
  async #fails(change: Reduction): Promise<boolean> {
    if (this.#runs >= RUNS_MAX) return false;
    this.#runs++;
    const left = { ...this.#left, ...change };
    const result = await runSeed(this.#seed, false, left);
    if (result.violation?.oracle !== this.#best.violation?.oracle) return false;
    this.#left = left;
    this.#best = result;
    return true;
  }
}

/** Shrinks a failing run with bounded effort. The result is not necessarily minimal. */
export function shrink(failed: RunResult, left: Reduction): Promise<Reduction> {
  return new Shrinker(failed, left).run();
}
