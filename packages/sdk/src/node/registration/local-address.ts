/** Finds the address at which other hosts reach this one. */

import { createSocket } from 'node:dgram';
import { ADDRCONFIG, type LookupAddress } from 'node:dns';
import { once } from 'node:events';
import { connect, isIPv4 } from 'node:net';
import os from 'node:os';
import { sleep, waitAtMost } from '@muster/base';
import { isLoopback, isWildcard } from '@muster/contract';
import {
  ROUTE_LOOKUP_MS,
  ROUTE_RETRY_MS,
  SOCKET_OPEN_TIMEOUT_MS,
  WAIT_REPEAT_MS,
  WAIT_WARN_MS,
} from '../../core/limits.ts';
import type { Endpoints } from '../../transport/endpoints.ts';
import { nodeClock } from '../process/node-clock.ts';
import { sharedLookup } from '../transport/dns-lookup.ts';

type Search = {
  readonly endpoints: Endpoints;
  /** Whether the server accepts only IPv4. */
  readonly isIpv4: boolean;
  readonly signal: AbortSignal | undefined;
  /** Ends the search. It is called after each round, which `signal` cuts short. */
  readonly throwIfOver: () => void;
  /** Receives the reasons while the search takes long. */
  readonly onSlow: (reasons: string) => void;
};

/**
 * Resolves with the local address of a route to any member, which is a loopback address only if no other is found. It
 * waits until there is a route.
 */
export async function localAddress({
  endpoints,
  isIpv4,
  signal,
  throwIfOver,
  onSlow,
}: Search): Promise<string> {
  let found: string | undefined;
  const isSettled = () => found !== undefined && !isLoopback(found);
  const reasons = new Map<string, string>();
  const ask = async (endpoint: string) => {
    try {
      const address = await addressTowards(endpoint, isIpv4);
      if (!isSettled()) found = address;
    } catch (error) {
      reasons.set(endpoint, (error as Error).message);
    }
  };
  let warnAtMs = nodeClock.nowMs() + WAIT_WARN_MS;
  for (;;) {
    for (const endpoint of new Set([endpoints.pick(), ...endpoints.urls])) {
      if (isSettled() || signal?.aborted) break;
      const answered = ask(endpoint).then(() => true);
      if (!(await waitAtMost(nodeClock, ROUTE_LOOKUP_MS, answered))) endpoints.failed(endpoint);
    }
    if (found === undefined) await sleep(nodeClock, ROUTE_RETRY_MS, signal);
    throwIfOver();
    if (found !== undefined) return found;
    if (nodeClock.nowMs() < warnAtMs) continue;
    warnAtMs += WAIT_REPEAT_MS;
    onSlow(
      endpoints.urls.map((url) => `${url}: ${reasons.get(url) ?? 'no name server responds'}`).join('; '),
    );
  }
}

async function addressTowards(endpoint: string, isIpv4: boolean): Promise<string> {
  const { hostname, port, protocol } = new URL(endpoint);
  // These are the options of `net.connect`, whose lookup is thereby shared.
  const remotes = await new Promise<LookupAddress[]>((resolve, reject) =>
    sharedLookup(hostname.replace(/^\[(.*)\]$/, '$1'), { hints: ADDRCONFIG, all: true }, (error, all) =>
      error ? reject(error) : resolve(all as LookupAddress[]),
    ),
  );
  let failure: unknown = new Error('the server listens on IPv4 only, and the route has no such address');
  for (const remote of isIpv4 ? remotes.toSorted((a, b) => a.family - b.family) : remotes) {
    try {
      const local = await sourceOfRoute(remote, Number(port) || (protocol === 'https:' ? 443 : 80));
      const usable = isIpv4 && !isIPv4(local) ? interfaceWith(local)?.find(isIPv4) : local;
      if (usable) return usable;
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

/** Connecting a UDP socket selects the route without sending anything. */
async function sourceOfRoute({ address, family }: LookupAddress, port: number): Promise<string> {
  const socket = createSocket(family === 4 ? 'udp4' : 'udp6');
  try {
    socket.connect(port, address);
    await once(socket, 'connect');
    const local = socket.address().address;
    // Deno 2.9 only remembers the peer of a UDP socket, and so selects no route.
    return isWildcard(local) ? await sourceOfConnection(address, port) : local;
  } finally {
    socket.close();
  }
}

async function sourceOfConnection(host: string, port: number): Promise<string> {
  const socket = connect({ host, port });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(SOCKET_OPEN_TIMEOUT_MS) });
    return socket.localAddress as string;
  } finally {
    socket.destroy();
  }
}

/** Returns all addresses of the network interface that has this one, or `undefined` if none is known to. */
export function interfaceWith(address: string): readonly string[] | undefined {
  try {
    return Object.values(os.networkInterfaces())
      .map((all = []) => all.map((one) => one.address))
      .find((all) => all.includes(address));
  } catch {
    // Some sandboxes forbid listing the interfaces.
    return undefined;
  }
}
