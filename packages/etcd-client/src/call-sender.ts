import { type Clock, type Prng, sleep } from '@muster/base';
import { ERRORS, GrpcCode } from '@muster/contract';
import type { Method } from '@muster/etcd';
import type { EtcdCallOptions } from '@muster/kv';
import type { EndpointBalancer } from './balancer.ts';
import type { EndpointChannel } from './channel.ts';
import { CallFailure, canceled, deadlineExceeded } from './grpc/call-failure.ts';
import { CLIENT_LIMITS } from './limits.ts';
import type { Sending } from './options.ts';
import type { TokenProvider } from './token-provider.ts';
import { TokenVerifier } from './token-verifier.ts';

/** Sends calls to an available member, and retries them where that is safe. */
export class CallSender {
  readonly balancer: EndpointBalancer;
  readonly tokens: TokenProvider;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly verifier: TokenVerifier;

  constructor(balancer: EndpointBalancer, tokens: TokenProvider, clock: Clock, prng: Prng) {
    this.balancer = balancer;
    this.tokens = tokens;
    this.clock = clock;
    this.prng = prng;
    this.verifier = new TokenVerifier(clock);
  }

  /** Rejects with a `KvError`. */
  async unary<Q, A>(method: Method<Q, A>, request: Q, options: EtcdCallOptions | undefined): Promise<A> {
    let goneSinceMs: number | undefined;
    const isUnwanted = () => {
      // As on a member, an `internal` call goes on, because it may belong to the cleanup after a write.
      if (!options?.caller?.aborted || options.internal) return false;
      if (method.onlyReads(request)) return true;
      goneSinceMs ??= this.clock.nowMs();
      return this.clock.nowMs() - goneSinceMs >= CLIENT_LIMITS.writeGraceMs;
    };
    return this.attempt(method.repeatable(request), options, (channel, sending) =>
      channel.unary(method, request, sending, isUnwanted),
    );
  }

  /**
   * Runs `call` on one endpoint after another while a retry is safe and can help. A call that is not `repeatable` is
   * retried only if it cannot have been executed (docs/internals/etcd-behaviour.md#retries).
   */
  async attempt<T>(
    repeatable: boolean,
    options: EtcdCallOptions | undefined,
    call: (channel: EndpointChannel, sending: Sending) => Promise<T>,
  ): Promise<T> {
    const endMs = options?.timeoutMs === undefined ? undefined : this.clock.nowMs() + options.timeoutMs;
    const leftMs = () => (endMs === undefined ? undefined : endMs - this.clock.nowMs());
    let authTries = 0;
    let refusals = 0;
    for (let tries = 1; ; tries++) {
      let token: string | undefined;
      let channel: EndpointChannel | undefined;
      try {
        const left = leftMs();
        if (left !== undefined && left <= 0) throw deadlineExceeded(true);
        channel = await this.balancer.ready(left, options?.signal, options?.waitForReady);
        token = await this.tokens.get(options);
        // The first try of a write is always made, because it may undo what an earlier call did for that client.
        if (tries > 1 && options?.caller?.aborted) throw canceled(true);
        const sending = {
          token,
          impersonate: options?.impersonate,
          // `lasting` is not passed on, because etcd would refuse the call during a mere election.
          requireLeader: options?.requireLeader === true,
          epoch: options?.epoch,
          timeoutMs: leftMs(),
          signal: options?.signal,
          caller: options?.caller,
        };
        const verification = this.verifier.before(channel, sending, !options?.token);
        if (verification) sending.timeoutMs = await verification.then(leftMs);
        const answer = await call(channel, sending);
        channel.succeeded();
        return answer;
      } catch (thrown) {
        const failure = asFailure(thrown);
        const mayRetry = repeatable && (leftMs() ?? Number.POSITIVE_INFINITY) > CLIENT_LIMITS.silenceMs;
        if (channel) recordCallFailure(channel, failure, mayRetry, options);
        if (this.tokens.renewable(options, failure, token) && authTries++ < CLIENT_LIMITS.authTriesMax) {
          this.tokens.forget(token);
          if (authTries > 1) await sleep(this.clock, CLIENT_LIMITS.retryPauseMs, options?.signal);
          continue;
        }
        const mayMove = failure.byUnfitMember && ++refusals < this.balancer.size;
        const again = mayMove || this.#mayTryAgain(repeatable, failure, options);
        if (!channel || tries >= CLIENT_LIMITS.triesMax || !again) throw failure.toKvError();
        const left = leftMs() ?? Number.POSITIVE_INFINITY;
        if (left <= CLIENT_LIMITS.retryPauseMs) throw failure.toKvError();
        await this.#pauseAfter(tries, options?.signal);
      }
    }
  }

  #mayTryAgain(repeatable: boolean, failure: CallFailure, options: EtcdCallOptions | undefined): boolean {
    // Repeating it for a gateway's client would multiply a flood of logins.
    if (failure.isLoginRefusal && options?.caller !== undefined) return false;
    if (failure.byLearner) return this.balancer.size > 1;
    // etcd refuses a call with `hasleader` even during an election, and has not executed it then.
    const mayBeElection = options?.requireLeader === true && failure.message === ERRORS.NO_LEADER.text;
    return failure.unavailable && (failure.notSent || repeatable || mayBeElection);
  }

  /** Pauses, with 10 % jitter, each time that a quorum of the endpoints has been tried. */
  async #pauseAfter(tries: number, signal: AbortSignal | undefined): Promise<void> {
    const quorum = Math.floor(this.balancer.size / 2) + 1;
    if (tries % quorum !== 0) return;
    await sleep(this.clock, CLIENT_LIMITS.retryPauseMs * (0.9 + this.prng.float() * 0.2), signal);
  }
}

/**
 * A gateway's client chooses its timeout, and can make a call slow, for example by waiting for a lock. Its timeout
 * therefore only has the member checked, and a short one says nothing at all. A read that the member gave up early must
 * be retried elsewhere, so that does count.
 */
function recordCallFailure(
  channel: EndpointChannel,
  failure: CallFailure,
  mayRetry: boolean,
  options: EtcdCallOptions = {},
): void {
  const { caller, timeoutMs = Number.POSITIVE_INFINITY, signal } = options;
  const isLate =
    failure.code === GrpcCode.DEADLINE_EXCEEDED || (!mayRetry && failure.message === ERRORS.TIMEOUT.text);
  if (!isLate || caller === undefined) recordFailure(channel, failure, signal);
  else if (timeoutMs >= CLIENT_LIMITS.silenceMs && !failure.notSent) channel.probe();
}

/** Updates an endpoint's health. A member that cannot serve or misses the deadline is avoided until it answers again. */
export function recordFailure(channel: EndpointChannel, failure: CallFailure, signal?: AbortSignal): void {
  if (signal?.aborted || failure.isLoginRefusal) return;
  const late = failure.code === GrpcCode.DEADLINE_EXCEEDED && !failure.notSent;
  if (failure.unavailable || failure.byLearner || failure.byUnfitMember || late) channel.failed();
  else if (failure.code !== GrpcCode.CANCELLED && !failure.notSent) channel.succeeded();
}

export function asFailure(thrown: unknown): CallFailure {
  if (thrown instanceof CallFailure) return thrown;
  const text = thrown instanceof Error ? thrown.message : String(thrown);
  return new CallFailure(GrpcCode.INTERNAL, text === '' ? ERRORS.INTERNAL.text : text, true);
}
