import { mark } from '@muster/base';
import type { MemberState } from '../state/member-state.ts';

/**
 * Applies backpressure when the engine falls behind in making applied entries durable. At half the allowed backlog it
 * forces a flush. If that fails, new writes are refused while there is still room to apply committed ones, and reads go
 * on. At the full backlog, applying pauses.
 */
export class EngineBackpressure {
  readonly #member: MemberState;
  #asking = false;

  constructor(member: MemberState) {
    this.#member = member;
  }

  /** Whether applying pauses for the engine. */
  get isPaused(): boolean {
    return this.#member.engine.pendingBytes > this.#member.limits.engineBacklogBytesMax;
  }

  /** Returns whether another batch may be applied. The main loop calls it in every iteration, so at least once per tick. */
  mayApply(): boolean {
    const member = this.#member;
    const bytes = member.engine.pendingBytes;
    if (bytes > member.limits.engineBacklogBytesMax / 2 || member.engineFailure) this.#ask();
    if (!this.isPaused) return true;
    mark('member: applying-pauses-for-the-engine');
    return false;
  }

  #ask(): void {
    const member = this.#member;
    if (this.#asking) return;
    this.#asking = true;
    member.engine.flush((error) => {
      this.#asking = false;
      if (error && !member.engineFailure) {
        mark('member: engine-cannot-write');
        member.options.log('error', 'the engine cannot write', { error: error.message });
      }
      if (!error && member.engineFailure) mark('member: engine-writes-again');
      member.engineFailure = error;
      // After a failure the next tick asks again.
      if (!error) member.wake();
    });
  }
}
