import { addRecent } from '@muster/base';
import { ERRORS, GrpcCode } from '@muster/contract';
import { METHODS } from '@muster/etcd';
import { CallFailure } from './call-failure.ts';
import { type EndpointChannel, PROBE, type Sending } from './channel.ts';
import { CLIENT_LIMITS } from './limits.ts';

const LOCAL_PROBE = { ...PROBE, serializable: true } as const;

/**
 * etcd has no time limit for verifying a token, and a gateway's call keeps its permit meanwhile. So a client's token
 * that is new to a connection is first tried on a read that has a short deadline. Muster's members need no such care.
 */
export class TokenVerifier {
  readonly #verified = new WeakMap<
    EndpointChannel,
    { readonly connection: number; readonly tokens: Set<string> }
  >();

  /** Returns a promise only if the call has to wait. It rejects with a `CallFailure` of a call that was not sent. */
  before(channel: EndpointChannel, sending: Sending): Promise<void> | undefined {
    const { token, caller } = sending;
    if (!token || caller === undefined || channel.hasEpoch) return undefined;
    let verified = this.#verified.get(channel);
    if (verified?.connection !== channel.connection) {
      verified = { connection: channel.connection, tokens: new Set() };
      this.#verified.set(channel, verified);
    }
    const { tokens } = verified;
    if (tokens.has(token)) return undefined;
    return isAccepted(channel, sending).then((accepted) => {
      if (!accepted || token.length > CLIENT_LIMITS.verifiedTokenCharsMax) return;
      addRecent(tokens, token, CLIENT_LIMITS.verifiedTokensMax);
    });
  }
}

/** The real call gets its own refusal. An invalid token is not remembered, so that a flood of them displaces no other. */
async function isAccepted(channel: EndpointChannel, sending: Sending): Promise<boolean> {
  const timeoutMs = Math.min(sending.timeoutMs ?? Infinity, CLIENT_LIMITS.checkTimeoutMs);
  try {
    await channel.unary(METHODS.range, LOCAL_PROBE, { ...sending, timeoutMs });
    return true;
  } catch (thrown) {
    if (!(thrown instanceof CallFailure)) throw thrown;
    const { code, message } = thrown;
    if (code === GrpcCode.DEADLINE_EXCEEDED) {
      const text = `${channel.endpoint.url} did not verify the token within ${timeoutMs} ms: try again, or log in again`;
      throw new CallFailure(code, text, true);
    }
    if (thrown.unavailable || code === GrpcCode.CANCELLED) throw new CallFailure(code, message, true);
    return message === ERRORS.PERMISSION_DENIED.text;
  }
}
