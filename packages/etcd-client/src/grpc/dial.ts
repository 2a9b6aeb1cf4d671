/** Opens a connection to the first of a host's addresses that answers. */
import { lookup } from 'node:dns';
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { onAbort, type Timer } from '@muster/base';
import { type ClientConnection, connectHttp2 } from '@muster/http2';
import type { MemberEndpoint } from './endpoint.ts';
import { backgroundTimers } from './timers.ts';

/** An attempt to connect is given up after this long, as in gRPC's own clients. */
const CONNECT_TIMEOUT_MS = 20_000;
/** If an address of a host has not answered for this long, the next one is tried beside it (RFC 8305). */
const NEXT_ADDRESS_MS = 250;
/** One connection carries all calls to its member, however many of them are canceled. */
const RESETS_MAX = Number.POSITIVE_INFINITY;

/** Resolves with no address if the name cannot be resolved. */
export function findAddresses({ host, socketPath }: MemberEndpoint): Promise<readonly string[]> {
  if (socketPath || isIP(host)) return Promise.resolve([host]);
  return new Promise((resolve) =>
    lookup(host, { all: true }, (error, found) => resolve(error ? [] : found.map(({ address }) => address))),
  );
}

type Dialing = {
  readonly endpoint: MemberEndpoint;
  /** The endpoint's addresses, in the order in which they are tried. */
  readonly addresses: readonly string[];
  readonly tls: ConnectionOptions | undefined;
  /** Ends the attempts. */
  readonly signal: AbortSignal;
};

/** Says in a few words why an attempt has failed. Clients of a gateway see it, so it has no text of the server or its certificate. */
function describeFailure({ hasTimedOut, socketError }: ClientConnection): string {
  return hasTimedOut ? 'no answer' : (socketError?.code ?? 'no answer in HTTP/2');
}

/**
 * Calls `done` once, with the connection or with the reason why the last address has failed. An address counts only when it has spoken HTTP/2, because
 * a name may stand for several members, and a frozen one still accepts connections.
 */
export function dial(
  { endpoint, addresses, tls, signal }: Dialing,
  done: (outcome: ClientConnection | string) => void,
): void {
  const untried = [...addresses];
  const attempts = new Set<ClientConnection>();
  let delay: Timer | undefined;
  let failure = 'the name has no address';
  let isDone = false;

  const finish = (winner?: ClientConnection): void => {
    if (isDone) return;
    isDone = true;
    stopListening();
    if (delay) backgroundTimers.cancel(delay);
    for (const attempt of attempts) if (attempt !== winner) attempt.destroy();
    done(winner ?? failure);
  };

  const tryNext = (): void => {
    if (isDone) return;
    if (delay) backgroundTimers.cancel(delay);
    const host = untried.shift();
    if (host === undefined) return attempts.size === 0 ? finish() : undefined;

    const attempt = connectHttp2({ ...endpoint, host, tls }, CONNECT_TIMEOUT_MS, RESETS_MAX);
    attempts.add(attempt);
    attempt.once('ready', () => finish(attempt));
    attempt.once('close', () => {
      attempts.delete(attempt);
      failure = describeFailure(attempt);
      tryNext();
    });
    delay = backgroundTimers.schedule(NEXT_ADDRESS_MS, tryNext);
  };

  const stopListening = onAbort(signal, () => finish());
  tryNext();
}
