import { mark } from '@muster/base';
import type { MemberState } from '../state.ts';

/**
 * Watches how far the engine is behind in making durable what was applied. Half full it is asked whether it still can:
 * if not, writes are refused from then on, while there is room to apply what is committed and reads go on. Full, applying
 * pauses.
 */
export class EngineGate {
  readonly #member: MemberState;
  #asking = false;

  constructor(member: MemberState) {
    this.#member = member;
  }

  /** Whether another batch may be applied. Called each turn, and at least once a tick. */
  open(): boolean {
    const bytes = this.#member.engine.pendingBytes;
    if (bytes > this.#member.limits.engineBacklogBytesMax / 2 || this.#member.engineFailure) this.#ask();
    if (bytes <= this.#member.limits.engineBacklogBytesMax) return true;
    mark('member: applying-pauses-for-the-engine');
    return false;
  }

  #ask(): void {
    if (this.#asking) return;
    this.#asking = true;
    this.#member.engine.flush((error) => {
      this.#asking = false;
      if (error && !this.#member.engineFailure) {
        mark('member: engine-cannot-write');
        this.#member.options.log('error', 'the engine cannot write', { error: error.message });
      }
      if (!error && this.#member.engineFailure) mark('member: engine-writes-again');
      this.#member.engineFailure = error;
      // After a failure the next tick asks again.
      if (!error) this.#member.wake();
    });
  }
}
