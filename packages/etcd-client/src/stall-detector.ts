import type { Clock, Timer } from '@muster/base';
import { ERRORS, GrpcCode } from '@muster/contract';
import { METHODS } from '@muster/etcd';
import { asFailure } from './call-sender.ts';
import { type EndpointChannel, PROBE } from './channel.ts';
import { CLIENT_LIMITS } from './limits.ts';

/**
 * Leaves a member that is frozen or cut off before short leases expire. When calls stall there, every endpoint is sent
 * one read. The callers' own calls are not sent twice, so a cluster that is merely slow gets hardly any more load.
 */
export class StallDetector {
  /** Tells the balancer which endpoint has answered, and so has every write that the stalled one acknowledged. */
  readonly pass: (from: EndpointChannel, to: EndpointChannel) => void;
  readonly #clock: Clock;
  /** Ends the comparison that is under way for an endpoint. */
  readonly #running = new Map<EndpointChannel, () => void>();
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, pass: StallDetector['pass']) {
    this.#clock = clock;
    this.pass = pass;
  }

  check(stalled: EndpointChannel, others: () => readonly EndpointChannel[]): void {
    if (this.#running.has(stalled) || this.#clock.nowMs() < this.#pausedUntilMs) return;
    const { progress } = stalled;
    const abort = new AbortController();
    let grace: Timer | undefined;
    const end = () => {
      if (abort.signal.aborted) return;
      if (grace) this.#clock.cancel(grace);
      this.#running.delete(stalled);
      abort.abort();
    };
    this.#running.set(stalled, end);
    // A refusal, such as that of a rate limit, ends the comparison too: the member is busy and not lost.
    probe(stalled, abort.signal).then(end, end);
    Promise.any(others().map((other) => probe(other, abort.signal))).then((first) => {
      if (abort.signal.aborted) return;
      grace = this.#clock.schedule(CLIENT_LIMITS.stallGraceMs, () => {
        grace = undefined;
        end();
        if (stalled.progress === progress && others().includes(first)) this.#leave(stalled, first);
      });
    }, end);
  }

  close(): void {
    for (const end of this.#running.values()) end();
  }

  #leave(stalled: EndpointChannel, first: EndpointChannel): void {
    this.#pausedUntilMs = this.#clock.nowMs() + CLIENT_LIMITS.stallPauseMs;
    first.succeeded();
    this.pass(stalled, first);
    stalled.failed();
    stalled.abandonReads();
  }
}

/**
 * Resolves if the member is in touch with a leader. The read has no caller and so needs no permit. It needs no leader
 * yet, and so is answered as soon as an election ends. It has no token, which could have expired at this member.
 */
export async function probe(channel: EndpointChannel, signal?: AbortSignal): Promise<EndpointChannel> {
  const sending = { timeoutMs: CLIENT_LIMITS.checkTimeoutMs, signal };
  try {
    await channel.unary(METHODS.range, PROBE, sending);
  } catch (thrown) {
    if (!isRefusal(thrown)) throw thrown;
    // Muster refuses without asking the leader, but asks it for this. An etcd that refuses this too has asked for the read.
    await channel.unary(METHODS.authStatus, {}, sending).catch((second) => {
      if (!isRefusal(second) && asFailure(second).code !== GrpcCode.UNIMPLEMENTED) throw second;
    });
  }
  return channel;
}

const isRefusal = (thrown: unknown): boolean =>
  [ERRORS.USER_EMPTY, ERRORS.PERMISSION_DENIED].some(({ text }) => text === asFailure(thrown).message);
