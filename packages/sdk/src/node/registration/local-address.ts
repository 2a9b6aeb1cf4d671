/** Finds the address at which other hosts reach this one. */

import { createSocket } from 'node:dgram';
import { ADDRCONFIG, type LookupAddress } from 'node:dns';
import { once } from 'node:events';
import { connect, isIPv4 } from 'node:net';
import os from 'node:os';
import { orElse, withoutBrackets } from '@muster/base';
import { isWildcard } from '@muster/contract';
import { sharedLookup } from '@muster/probes';
import { SOCKET_OPEN_TIMEOUT_MS } from '../../core/limits.ts';

/** Resolves with the local address of the route to a member. `isIpv4` means that the server accepts only IPv4. */
export async function findAddressTowards(endpoint: string, isIpv4: boolean): Promise<string> {
  const { hostname, port, protocol } = new URL(endpoint);
  // These are the options of `net.connect`, whose lookup is thereby shared.
  const remotes = await new Promise<LookupAddress[]>((resolve, reject) =>
    sharedLookup(withoutBrackets(hostname), { hints: ADDRCONFIG, all: true }, (error, all) =>
      error ? reject(error) : resolve(all as LookupAddress[]),
    ),
  );
  let failure: unknown = new Error('the server listens on IPv4 only, and the route has no such address');
  for (const remote of isIpv4 ? remotes.toSorted((a, b) => a.family - b.family) : remotes) {
    try {
      const local = await findSourceByRoute(remote, Number(port) || (protocol === 'https:' ? 443 : 80));
      const usable = isIpv4 && !isIPv4(local) ? findInterface(local)?.find(isIPv4) : local;
      if (usable) return usable;
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

/** Connecting a UDP socket selects the route without sending anything. */
async function findSourceByRoute({ address, family }: LookupAddress, port: number): Promise<string> {
  const socket = createSocket(family === 4 ? 'udp4' : 'udp6');
  try {
    socket.connect(port, address);
    await once(socket, 'connect');
    const local = socket.address().address;
    // Deno 2.9 only remembers the peer of a UDP socket, and so selects no route.
    return isWildcard(local) ? await findSourceByConnection(address, port) : local;
  } finally {
    socket.close();
  }
}

async function findSourceByConnection(host: string, port: number): Promise<string> {
  const socket = connect({ host, port });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(SOCKET_OPEN_TIMEOUT_MS) });
    return socket.localAddress as string;
  } finally {
    socket.destroy();
  }
}

/** Returns all addresses of the network interface that has this one, or `undefined` if none is known to. */
export function findInterface(address: string): readonly string[] | undefined {
  // Some sandboxes forbid listing the interfaces.
  return Object.values(orElse(() => os.networkInterfaces(), {}))
    .map((all = []) => all.map((info) => info.address))
    .find((all) => all.includes(address));
}
