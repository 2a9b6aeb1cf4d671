/** Every name of Node that the server touches although it is not documented. The test beside this file fails if one goes. */
import type { ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { SecureContext, Server, TlsOptions } from 'node:tls';

type HttpSocket = {
  readonly parser?: unknown;
  readonly _paused?: boolean;
  readonly _httpMessage?: ServerResponse | null;
};

/** Whether `node:http` has stopped reading the socket until its responses have drained. */
export const isDrainingResponses = (socket: Duplex): boolean =>
  Boolean((socket as HttpSocket).parser && (socket as HttpSocket)._paused);

/** Returns the response that `node:http` is writing to the socket. */
export const getCurrentResponse = (socket: Duplex) => (socket as HttpSocket)._httpMessage;

/** Applies `allowPartialTrustChain`, which Node's server does not pass on to its context. Call it again after `setSecureContext`. */
export function allowPartialChains(server: Server, { allowPartialTrustChain }: TlsOptions): void {
  const { context } = (server as Server & { readonly _sharedCreds: SecureContext })._sharedCreds;
  if (allowPartialTrustChain) context.setAllowPartialTrustChain();
}
