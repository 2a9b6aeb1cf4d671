import { addRecent, type Clock, waitAtMost } from '@muster/base';
import { ERRORS, GrpcCode } from '@muster/contract';
import { METHODS } from '@muster/etcd';
import { type EndpointChannel, PROBE } from './channel.ts';
import { CallFailure } from './grpc/call-failure.ts';
import { CLIENT_LIMITS } from './limits.ts';
import type { Sending } from './options.ts';

const LOCAL_PROBE = { ...PROBE, serializable: true } as const;
/** etcd's default kind of token ends in the index of the login's log entry. */
const SIMPLE_TOKEN = /^[^.]*\.\d+$/;
const FROM_ANOTHER_LOG = new CallFailure(GrpcCode.UNAUTHENTICATED, ERRORS.INVALID_AUTH_TOKEN.text, true);

type KnownTokens = {
  /** The channel's connection that this is about. */
  readonly connection: number;
  /** The tokens that the member has accepted. */
  readonly verified: Set<string>;
  /** The shared verifications that are under way. */
  readonly verifications: Map<string, Promise<void>>;
};

/**
 * etcd has no time limit for verifying a token. It waits until it has applied the index in a simple token, which after a
 * restore can take for ever, and a gateway's call keeps its permit meanwhile. So a token that is new to a connection is
 * first tried on a read that has a short deadline. Muster's members need no such care.
 */
export class TokenVerifier {
  readonly #clock: Clock;
  readonly #known = new WeakMap<EndpointChannel, KnownTokens>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns a promise only if the call has to wait. It rejects with a `CallFailure` of a call that was not sent. `isOwn` says that the
   * token is this client's, and not that of a gateway's caller.
   */
  before(channel: EndpointChannel, sending: Sending, isOwn: boolean): Promise<void> | undefined {
    const { token, caller, timeoutMs = Infinity } = sending;
    if (!token || channel.hasEpoch) return undefined;
    const known = this.#getKnown(channel);
    if (known.verified.has(token)) return undefined;
    if (!isOwn && caller !== undefined) return this.#verify(channel, sending, known);
    if (!SIMPLE_TOKEN.test(token)) return undefined;

    // Such calls have no permits, and thousands may begin at once. They share one verification, and go on if that is only slow.
    let verification = known.verifications.get(token);
    if (verification === undefined) {
      verification = this.#verify(channel, { token }, known)
        .catch((failure: CallFailure) =>
          failure.code === GrpcCode.DEADLINE_EXCEEDED ? undefined : Promise.reject(failure),
        )
        .finally(() => known.verifications.delete(token));
      known.verifications.set(token, verification);
    }
    return timeoutMs < CLIENT_LIMITS.checkTimeoutMs
      ? waitAtMost(this.#clock, timeoutMs, verification)
      : verification;
  }

  #getKnown(channel: EndpointChannel): KnownTokens {
    let known = this.#known.get(channel);
    if (known?.connection !== channel.connection) {
      known = { connection: channel.connection, verified: new Set(), verifications: new Map() };
      this.#known.set(channel, known);
    }
    return known;
  }

  async #verify(channel: EndpointChannel, sending: Sending, { verified }: KnownTokens): Promise<void> {
    const { token = '' } = sending;
    if ((await this.#isAccepted(channel, sending)) && token.length <= CLIENT_LIMITS.verifiedTokenCharsMax)
      addRecent(verified, token, CLIENT_LIMITS.verifiedTokensMax);
  }

  /** The real call gets its own refusal. An invalid token is not remembered, so that a flood of them displaces no other. */
  async #isAccepted(channel: EndpointChannel, sending: Sending): Promise<boolean> {
    const timeoutMs = Math.min(sending.timeoutMs ?? Infinity, CLIENT_LIMITS.checkTimeoutMs);
    const tryToken = (left: Sending) => this.#try(channel, { ...left, caller: undefined });
    try {
      await channel.withPermit(METHODS.range, LOCAL_PROBE, { ...sending, timeoutMs }, tryToken);
      return true;
    } catch (thrown) {
      if (!(thrown instanceof CallFailure) || thrown === FROM_ANOTHER_LOG) throw thrown;
      const { code, message } = thrown;
      if (code === GrpcCode.DEADLINE_EXCEEDED) {
        const text = `${channel.endpoint.url} did not verify the token within ${timeoutMs} ms: try again, or log in again`;
        throw new CallFailure(code, text, true);
      }
      if (thrown.unavailable || code === GrpcCode.CANCELLED) throw new CallFailure(code, message, true);
      return message === ERRORS.PERMISSION_DENIED.text;
    }
  }

  /** Reads with the token. A member that has applied every login and still waits will not find this one. */
  async #try(channel: EndpointChannel, sending: Sending): Promise<unknown> {
    const read = channel.unary(METHODS.range, LOCAL_PROBE, sending);
    if (!SIMPLE_TOKEN.test(sending.token ?? '')) return read;

    const isSilent = async () => !(await waitAtMost(this.#clock, CLIENT_LIMITS.tokenSilenceMs, read));
    const isForeign =
      (await isSilent()) &&
      (await Promise.race([hasCaughtUp(channel, sending), read.then(() => false)])) &&
      (await isSilent());
    if (isForeign && !channel.hasEpoch) throw FROM_ANOTHER_LOG;
    return read;
  }
}

/** etcd refuses a linearizable read without a login only after it has caught up for it. */
function hasCaughtUp(channel: EndpointChannel, { timeoutMs, signal }: Sending): Promise<boolean> {
  return channel.unary(METHODS.range, PROBE, { timeoutMs, signal }).then(
    () => true,
    ({ message }: CallFailure) =>
      message === ERRORS.USER_EMPTY.text || message === ERRORS.PERMISSION_DENIED.text,
  );
}
