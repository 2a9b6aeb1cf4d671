import type { Socket } from 'node:net';
import { addRecent } from '@muster/base';
import { ConnectionLimiter } from '@muster/http-server';
import type { PeerEnv } from './env.ts';

/**
 * Limits pending handshakes. Connections from the peers' addresses have slots of their own. Otherwise an unknown
 * client with more addresses than there are slots would displace each of them before its handshake is over.
 */
export class HandshakeLimiter {
  readonly #isFromPeer: PeerEnv['isFromPeer'];
  readonly #ofPeers: ConnectionLimiter;
  readonly #ofOthers: ConnectionLimiter;

  constructor({ isFromPeer, limits }: PeerEnv) {
    this.#isFromPeer = isFromPeer;
    this.#ofPeers = new ConnectionLimiter(limits.pendingHandshakes);
    this.#ofOthers = new ConnectionLimiter(limits.pendingHandshakes);
  }

  admit(socket: Socket): boolean {
    return (this.#isFromPeer(socket) ? this.#ofPeers : this.#ofOthers).admit(socket);
  }

  of(socket: Socket): ReturnType<ConnectionLimiter['of']> {
    return this.#ofPeers.of(socket) ?? this.#ofOthers.of(socket);
  }
}

/** How many network addresses of one peer are remembered. */
const HOSTS_MAX = 8;

/** The network addresses at which one peer was seen last. */
export class PeerHosts {
  readonly #hosts = new Set<string>();

  add(address: string | undefined): void {
    if (address !== undefined) addRecent(this.#hosts, hostOf(address), HOSTS_MAX);
  }

  has(address: string | undefined): boolean {
    return address !== undefined && this.#hosts.has(hostOf(address));
  }
}

/** A port that listens on both families reports IPv4 addresses in IPv6's notation. */
function hostOf(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/, '');
}
