/** Tells a member that is gone from one that has only missed a question. The clients of the first have had time to move. */
import { type Clock, sleep } from '@muster/base';
import { CALLER_RETURN_MS } from '@muster/contract';

/** A member that is cut off ends its subscriptions, and its clients then need time to find another server. */
export const SILENCE_MS = CALLER_RETURN_MS + 2000;
const PROBE_MS = 1000;

type Answers = readonly { readonly server: string; readonly isMember?: boolean; readonly report: unknown }[];

export class AbsentMembers {
  readonly #clock: Clock;
  readonly #probe: () => Promise<Answers | undefined> | undefined;
  readonly #closed = new AbortController();
  /** Since when each member has answered nothing. */
  #sinceMs = new Map<string, number>();
  #isProbing = false;

  /** `probe` asks all servers a question that costs them nothing. */
  constructor(clock: Clock, probe: () => Promise<Answers | undefined> | undefined) {
    this.#clock = clock;
    this.#probe = probe;
  }

  /** Takes the answers of all other servers to one question. */
  note(answers: Answers): void {
    const nowMs = this.#clock.nowMs();
    // A gateway that is listed has a lease, so it runs even if it cannot be reached. One that has ended drops out of the list.
    const silent = answers.filter(({ isMember, report }) => isMember && !report);
    this.#sinceMs = new Map(silent.map(({ server }) => [server, this.#sinceMs.get(server) ?? nowMs]));

    if (silent.length > 0 && !this.#isProbing) void this.#probeWhileAbsent();
  }

  isGone(server: string): boolean {
    const nowMs = this.#clock.nowMs();
    return nowMs - (this.#sinceMs.get(server) ?? nowMs) >= SILENCE_MS;
  }

  close(): void {
    this.#closed.abort();
  }

  /** Between two questions, a member could otherwise return, get clients and fail again unnoticed. */
  async #probeWhileAbsent(): Promise<void> {
    const { signal } = this.#closed;

    this.#isProbing = true;
    while (this.#sinceMs.size > 0) {
      await sleep(this.#clock, PROBE_MS, signal);
      if (signal.aborted) return;

      this.note((await this.#probe()?.catch(() => undefined)) ?? []);
    }
    this.#isProbing = false;
  }
}
