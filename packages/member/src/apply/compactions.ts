import type { MemberState } from '../state.ts';

/** Removal behind the compact revision, a slice a turn, and those who wait until all of it is done. */
export class Compactions {
  readonly #member: MemberState;
  #waiting: (() => void)[] = [];

  constructor(member: MemberState) {
    this.#member = member;
  }

  /** One slice, as a unit of its own at the applied index; true when more is left. */
  step(): boolean {
    const { machine, engine, counters, applied } = this.#member;
    if (!machine.compactionPending) return false;
    const finished = counters.compacting(() => {
      const last = machine.compactStep();
      machine.flushMeta();
      engine.commit(applied);
      return last;
    });
    if (finished) this.settle();
    return !finished;
  }

  /** Runs `done` once no compaction is under way. */
  whenDone(done: () => void): void {
    if (this.#member.machine.compactionPending) this.#waiting.push(done);
    else done();
  }

  /** Another state may have taken the old one's place, with nothing left to remove. */
  settle(): void {
    if (this.#member.machine.compactionPending) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const run of waiting) run();
  }
}
