import type { MemberState } from '../state/member-state.ts';

/** Removes history below the compact revision, one slice per iteration of the main loop. */
export class Compactions {
  readonly #member: MemberState;
  readonly #waiting: (() => void)[] = [];

  constructor(member: MemberState) {
    this.#member = member;
  }

  /** Removes one slice in an engine unit of its own. Returns whether more is left. */
  step(): boolean {
    const { machine, engine, counters, applied, options } = this.#member;
    if (!machine.compactionPending) return false;
    const finished = counters.compacting(() => {
      const last = machine.compactStep();
      machine.flushMeta();
      engine.commit(applied);
      return last;
    });
    if (!finished) return true;
    counters.lastCompactionUnixSeconds = options.membership.unixSeconds();
    this.settle();
    return false;
  }

  /** Runs `done` once no compaction is under way. */
  whenDone(done: () => void): void {
    if (this.#member.machine.compactionPending) this.#waiting.push(done);
    else done();
  }

  /** Calls the waiters if nothing is left to remove, which an installed snapshot can also bring about. */
  settle(): void {
    if (this.#member.machine.compactionPending) return;
    for (const run of this.#waiting.splice(0)) run();
  }
}
