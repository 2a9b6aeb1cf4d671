import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, Server as TlsServer } from 'node:tls';
import { assert, idText, type Timer } from '@muster/base';
import { acceptTls, type TlsIdentity } from '@muster/http-server';
import type { PeerEvent, PeerMessage, PeerTransport, SnapshotMessage } from '@muster/member';
import type { NodeId } from '@muster/raft';
import { encodeClusterInfo } from './cluster-info.ts';
import type { PeerCounters, PeerEnv } from './env.ts';
import { handshakeLimiter } from './handshake-limiter.ts';
import { Inbound } from './inbound.ts';
import { PEER_LIMITS, type PeerLimits } from './limits.ts';
import { Outbound, type PeerStats } from './outbound.ts';
import type { PeerAddress } from './peer-url.ts';
import { SnapshotUpload } from './snapshot-sender.ts';

type TcpPeerTransportOptions = Pick<PeerEnv, 'clock' | 'prng' | 'log' | 'snapshots'> & {
  readonly clusterId: bigint;
  /** This member's id. */
  readonly id: NodeId;
  /** Peers receive this in the handshake and log it. */
  readonly serverVersion: string;
  /** Identifies this member's store. A peer whose epochs have diverged from these is refused, even if its ids match. */
  readonly epochs?: () => readonly bigint[];
  /** Port 0 takes any free one; see `addresses`. */
  readonly listen: readonly PeerAddress[];
  /** Where this process says that it can be reached. Peers try that if its URLs in their table do not answer. */
  readonly advertised?: readonly string[];
  /** Required if any address uses TLS. */
  readonly tls?: TlsIdentity;
  readonly limits?: Partial<PeerLimits>;
  /** Called when a peer refuses this process because another one runs as the same member. */
  readonly onDuplicateId?: (reason: string) => void;
  /** Called for every answered ping. */
  readonly onRoundTrip?: (peer: NodeId, ms: number) => void;
};

type Cluster = Parameters<PeerTransport['setPeers']>[1];
const NO_CLUSTER: Cluster = { members: [], removed: new Set() };

/**
 * Connects members over TCP, with one connection per direction that the sender dials. `connected` means that the
 * outgoing connection is up. `disconnected` follows when either direction breaks. It has `reset` set if the peer's
 * process is gone (it closed without a goodbye, refused the dial or is stopping), but not if the peer only fell silent.
 */
export class TcpPeerTransport implements PeerTransport {
  /** Peers must show certificates. A member that also listens without TLS is on its way to or from TLS. */
  readonly onlyTls: boolean;
  readonly #env: PeerEnv;
  readonly #inbound: Inbound;
  readonly #outbound = new Map<NodeId, Outbound>();
  /** Senders from this cluster that `setPeers` has not named yet. */
  readonly #unknownPeers = new Set<NodeId>();
  readonly #senders = new Map<NodeId, SnapshotUpload>();
  readonly #servers: Server[] = [];
  #handler: ((event: PeerEvent) => void) | undefined;
  #ticker: Timer | undefined;
  #closed = false;
  #cluster: Cluster = NO_CLUSTER;

  private constructor(options: TcpPeerTransportOptions) {
    const { clusterId, id, serverVersion, clock, prng, log, snapshots } = options;
    this.onlyTls = options.tls?.policy.requireCertificate === true && options.listen.every(({ tls }) => tls);
    this.#env = {
      self: { clusterId, id, serverVersion, epochs: options.epochs ?? (() => []), processId: prng.uint64() },
      clock,
      prng,
      log,
      snapshots,
      tls: options.tls,
      limits: { ...PEER_LIMITS, ...options.limits },
      emit: (event) => this.#emit(event),
      urls: () => this.#ownUrls(options.advertised ?? []),
      mayDial: (url) => !this.onlyTls || url.startsWith('https:'),
      isFromPeer: ({ remoteAddress }) =>
        [...this.#outbound.values()].some(({ hosts }) => hosts.has(remoteAddress)),
      counters: { disconnected: 0, malformed: 0, snapshotsLost: 0 },
      onRoundTrip: options.onRoundTrip ?? (() => {}),
      onDuplicateId: options.onDuplicateId ?? (() => {}),
    };
    this.#inbound = new Inbound({
      env: this.#env,
      membership: (sender) => {
        if (this.#cluster.removed.has(sender)) return 'removed';
        return this.#outbound.has(sender) ? 'member' : 'unknown';
      },
      processAt: (member) => this.#outbound.get(member)?.processId,
      clusterInfo: () => {
        const { members, removed } = this.#cluster;
        return encodeClusterInfo({ clusterId, serverVersion, members, removed: [...removed] });
      },
      addUnknownPeer: (sender, urls) => this.#addUnknownPeer(sender, urls.filter(this.#env.mayDial)),
      onSender: ({ from, urls }, address) => {
        this.#outbound.get(from)?.claim(urls);
        this.#outbound.get(from)?.hosts.add(address);
      },
      onSenderGone: (sender) => {
        this.#outbound.get(sender)?.claim([]);
        if (this.#unknownPeers.delete(sender)) this.#drop(sender);
      },
      onPeerGone: (peer, detail) => this.#outbound.get(peer)?.suspect(detail),
      onOtherStore: (peer, reason) => this.#outbound.get(peer)?.reconnect(reason),
    });
    this.#scheduleTick();
  }

  /** Binds every address, or none. Rejects with the system's error (`EADDRINUSE` and the like). */
  static async listen(options: TcpPeerTransportOptions): Promise<TcpPeerTransport> {
    const transport = new TcpPeerTransport(options);
    try {
      for (const address of options.listen) await transport.#listen(address);
    } catch (error) {
      await new Promise<void>((resolve) => transport.close(resolve));
      throw error;
    }
    return transport;
  }

  /** The bound addresses, in the order of `listen`. */
  get addresses(): readonly PeerAddress[] {
    return this.#servers.map((server) => {
      const address = server.address();
      assert(typeof address === 'object' && address !== null, 'a listening server has an address');
      return { host: address.address, port: address.port, tls: server instanceof TlsServer };
    });
  }

  /** Bytes received in messages since the start. */
  get receivedBytes(): number {
    return this.#inbound.receivedBytes;
  }

  get counters(): Readonly<PeerCounters> {
    return this.#env.counters;
  }

  peerStats(): readonly PeerStats[] {
    return [...this.#outbound.values()].map((outbound) => outbound.stats());
  }

  onEvent(handler: (event: PeerEvent) => void): void {
    assert(this.#handler === undefined, 'the event handler is set once');
    this.#handler = handler;
  }

  setPeers(peers: ReadonlyMap<NodeId, readonly string[]>, cluster: Cluster = NO_CLUSTER): void {
    this.#cluster = cluster;
    assert(!this.#closed, 'setPeers after close');
    assert(!peers.has(this.#env.self.id), 'a member is not its own peer');
    for (const id of [...this.#outbound.keys()]) {
      if (peers.has(id)) this.#unknownPeers.delete(id);
      else if (!this.#unknownPeers.has(id) || cluster.removed.has(id)) this.#drop(id);
    }
    for (const [id, urls] of peers) {
      const outbound = this.#outbound.get(id);
      if (outbound) outbound.setUrls(urls);
      else this.#outbound.set(id, new Outbound(id, urls, this.#env));
    }
    this.#inbound.retain((sender) => this.#outbound.has(sender));
  }

  send(to: NodeId, message: PeerMessage): boolean {
    return this.#outbound.get(to)?.send(message) ?? false;
  }

  sendSnapshot(to: NodeId, message: SnapshotMessage, name: string, done: (error?: Error) => void): void {
    const address = this.#outbound.get(to)?.address;
    const refuse = (reason: string) => this.#env.clock.defer(() => done(new Error(reason)));
    if (address === undefined || this.#closed) return refuse(`member ${idText(to)} is not a peer`);
    if (this.#senders.has(to)) return refuse(`a snapshot is already on its way to member ${idText(to)}`);
    const sender = new SnapshotUpload(this.#env, to, message, name);
    this.#senders.set(to, sender);
    // Defer `done`, so that an exception in it is not swallowed by this promise.
    const settle = (error?: Error): void => {
      this.#senders.delete(to);
      this.#env.clock.defer(() => done(error));
    };
    sender.send(address).then(
      () => settle(),
      (error: unknown) => settle(error instanceof Error ? error : new Error(String(error))),
    );
  }

  connectedForMs(peer: NodeId): number | undefined {
    return this.#outbound.get(peer)?.connectedForMs;
  }

  isCurrent(peer: NodeId): boolean {
    return this.#outbound.get(peer)?.isCurrent ?? false;
  }

  /** Sends a goodbye to every peer. No events are emitted afterwards. */
  close(done: () => void): void {
    assert(!this.#closed, 'closed twice');
    this.#closed = true;
    if (this.#ticker) this.#env.clock.cancel(this.#ticker);
    for (const sender of this.#senders.values()) sender.abort('this member is stopping');
    let waiting = this.#servers.length + this.#outbound.size + 1;
    const countClosed = (): void => {
      if (--waiting === 0) done();
    };
    for (const outbound of this.#outbound.values()) outbound.close('stopping', countClosed);
    this.#inbound.close();
    for (const server of this.#servers) server.close(countClosed);
    this.#env.clock.defer(countClosed);
  }

  #listen(address: PeerAddress): Promise<void> {
    return new Promise((resolve, reject) => {
      const server = address.tls === true ? this.#tlsServer() : this.#plainServer();
      server.once('error', reject);
      server.listen({ host: address.host, port: address.port }, () => {
        server.off('error', reject);
        server.on('error', (error) =>
          this.#env.log.warn({ error: error.message }, 'the peer port could not accept a connection'),
        );
        this.#servers.push(server);
        resolve();
      });
    });
  }

  #plainServer(): Server {
    return createServer({ noDelay: true }, (socket) => this.#inbound.accept(socket));
  }

  #tlsServer(): Server {
    const { tls, limits } = this.#env;
    assert(tls !== undefined, 'an address with TLS has an identity');
    const server = createTlsServer({
      ...tls.serverOptions,
      noDelay: true,
      handshakeTimeout: limits.handshakeMs,
    });
    // This limits pending TLS handshakes. `Inbound` has its own limit for the peer handshake.
    const handshakes = handshakeLimiter(this.#env);
    const admit = (socket: Socket): boolean => {
      socket.on('error', () => {});
      if (!handshakes.admit(socket)) socket.destroy();
      return !socket.destroyed;
    };
    const accept = (socket: Socket): void => {
      handshakes.of(socket)?.leave();
      this.#inbound.accept(socket);
    };
    acceptTls(server, tls, accept, { admit, isExpected: this.#env.isFromPeer, trustsClients: true });
    return server;
  }

  /** A hello has room for two URLs, so an advertised one that the table lacks comes second. */
  #ownUrls(advertised: readonly string[]): readonly string[] {
    const listed = this.#cluster.members.find(({ id }) => id === this.#env.self.id)?.peerUrls ?? [];
    if (listed.length === 0) return [];
    return [...listed.slice(0, 1), ...advertised.filter((url) => !listed.includes(url)), ...listed.slice(1)];
  }

  #addUnknownPeer(sender: NodeId, urls: readonly string[]): boolean {
    if (this.#closed || urls.length === 0 || this.#unknownPeers.size >= this.#env.limits.unknownPeers)
      return false;
    this.#env.log.info(
      { peer: idText(sender), urls },
      'accepted a peer that is not in the applied membership yet',
    );
    this.#unknownPeers.add(sender);
    this.#outbound.set(sender, new Outbound(sender, urls, this.#env));
    return true;
  }

  #drop(id: NodeId): void {
    const outbound = this.#outbound.get(id);
    this.#outbound.delete(id);
    this.#unknownPeers.delete(id);
    outbound?.close('removed', () => {});
    this.#senders.get(id)?.abort('the peer was removed');
  }

  #scheduleTick(): void {
    const { clock, limits } = this.#env;
    const dueMs = clock.nowMs() + limits.pingMs;
    this.#ticker = clock.schedule(limits.pingMs, () => {
      const nowMs = clock.nowMs();
      // This process stalled, so the peers' data may still be unread in the sockets.
      if (nowMs - dueMs > limits.silenceMs / 2) {
        this.#inbound.resetIdleTimeout(nowMs);
        for (const outbound of this.#outbound.values()) outbound.resetIdleTimeout(nowMs);
      }
      this.#inbound.tick(nowMs);
      for (const outbound of this.#outbound.values()) outbound.tick(nowMs);
      this.#scheduleTick();
    });
  }

  #emit(event: PeerEvent): void {
    if (!this.#closed) this.#handler?.(event);
  }
}
