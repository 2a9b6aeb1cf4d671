import { addRecent } from '@muster/base';
import { ConnectionLimiter } from '@muster/http-server';
import type { PeerEnv } from './env.ts';

/**
 * Limits pending handshakes. Connections from the peers' addresses have slots of their own. Otherwise an unknown
 * client with more addresses than there are slots would displace each of them before its handshake is over.
 */
export function handshakeLimiter({ isFromPeer, limits }: PeerEnv): Pick<ConnectionLimiter, 'admit' | 'of'> {
  const ofPeers = new ConnectionLimiter(limits.pendingHandshakes);
  const ofOthers = new ConnectionLimiter(limits.pendingHandshakes);
  return {
    admit: (socket) => (isFromPeer(socket) ? ofPeers : ofOthers).admit(socket),
    of: (socket) => ofPeers.of(socket) ?? ofOthers.of(socket),
  };
}

/** How many network addresses of one peer are remembered. */
const HOSTS_MAX = 8;

/** The network addresses at which one peer was seen last. */
export class PeerHosts {
  readonly #hosts = new Set<string>();

  add(address: string | undefined): void {
    if (address !== undefined) addRecent(this.#hosts, parseHost(address), HOSTS_MAX);
  }

  has(address: string | undefined): boolean {
    return address !== undefined && this.#hosts.has(parseHost(address));
  }
}

/** A port that listens on both families reports IPv4 addresses in IPv6's notation. */
function parseHost(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/, '');
}
