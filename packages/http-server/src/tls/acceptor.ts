import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { type Server, TLSSocket } from 'node:tls';
import type { BudgetShare, MemoryBudget } from '@muster/admission';
import { identifyClient } from '@muster/admission';
import { allowPartialChains } from '../connections/private-names.ts';
import { ReadPacer } from '../connections/read-pacing.ts';
import { takeListener } from '../connections/take-listener.ts';
import { CiphertextStream } from './ciphertext-stream.ts';
import { HandshakeScreen } from './handshake-screen.ts';
import type { TlsIdentity } from './identity.ts';

type GuardOptions = {
  /** Decides whether a new connection is served. If not, it must have closed the socket. */
  readonly admit?: (socket: Socket) => boolean;
  /** Is charged for input that waits, and for large handshakes. */
  readonly budget?: MemoryBudget;
  /** Connections for which this holds have a priority class of their own, however many others there are. */
  readonly isExpected?: (socket: Socket) => boolean;
  /** Clients are trusted once admitted, so their input is not paced from then on. */
  readonly trustsClients?: boolean;
};

/** An unfinished handshake of this size is bounded by the limit on connections. */
const ORDINARY_BYTES = 16 * 1024;

/**
 * Makes a TLS or HTTPS server reload renewed certificates, verify clients, and share its time fairly among them.
 * `admitted` replaces the server's own `secureConnection` listener. The server must have been created with the
 * identity's `serverOptions`.
 */
export function acceptTls(
  server: Server,
  identity: TlsIdentity,
  admitted: (socket: TLSSocket) => void,
  { admit = () => true, budget, isExpected, trustsClients = false }: GuardOptions = {},
): void {
  const commonPacer = new ReadPacer('tls', budget);
  const peerPacer = new ReadPacer('peer', budget);
  const startTls = takeListener(server, 'connection');
  let edition = identity.edition;
  allowPartialChains(server, identity.serverOptions);
  server.on('connection', (socket: Socket) => {
    if (!admit(socket)) return;
    identity.refresh();
    // Another user of the identity may have triggered the reload, so compare editions.
    if (identity.edition !== edition) {
      server.setSecureContext(identity.serverOptions);
      allowPartialChains(server, identity.serverOptions);
    }
    edition = identity.edition;
    const share = budget?.share(identifyClient(socket), () => socket.destroy());
    const pacer = isExpected?.(socket) ? peerPacer : commonPacer;
    pacer.serve(socket, () => pacer.setPacing(socket, 'handshake'));
    const connection = new GuardedConnection(socket, identity, share, (secure) => {
      pacer.setPacing(socket, trustsClients ? 'unpaced' : 'usual');
      admitted(secure);
    });
    connection.start(server, startTls);
  });
}

/** Takes one connection through its handshake. */
class GuardedConnection {
  readonly #socket: Socket;
  readonly #identity: TlsIdentity;
  readonly #edition: number;
  readonly #share: BudgetShare | undefined;
  readonly #admitted: (socket: TLSSocket) => void;
  /** A closed socket no longer knows these. */
  readonly #addresses: Partial<Socket>;
  readonly #stream: CiphertextStream;
  #screen: HandshakeScreen | undefined;
  /** The client's certificates, until the handshake is over. */
  #shown: readonly X509Certificate[] = [];

  constructor(
    socket: Socket,
    identity: TlsIdentity,
    share: BudgetShare | undefined,
    admitted: (socket: TLSSocket) => void,
  ) {
    this.#socket = socket;
    this.#identity = identity;
    this.#edition = identity.edition;
    this.#share = share;
    this.#admitted = admitted;
    const { remoteAddress, remotePort, remoteFamily, localAddress, localPort } = socket;
    this.#addresses = { remoteAddress, remotePort, remoteFamily, localAddress, localPort } as Partial<Socket>;
    const check = identity.chainCheck;
    this.#screen = new HandshakeScreen(check && ((chain) => check((this.#shown = chain))));
    this.#stream = new CiphertextStream(socket, (chunk) => this.#filter(chunk));
    socket.once('close', () => share?.hold(0));
  }

  start(server: Server, startTls: (stream: CiphertextStream, server: Server) => void): void {
    const stream = this.#stream;
    // Node does not say which TLS socket it made for a stream, so each connection gets its own view of the server.
    const view: Server = Object.create(server, {
      emit: { value: (event: string, ...args: unknown[]) => this.#onEvent(event, args) },
      listenerCount: { value: (event: string) => (event === 'keylog' ? 1 : server.listenerCount(event)) },
    });
    startTls(stream, view);
    // The TLS socket has copied this setting. The stream itself must not end before TLS ends it.
    stream.allowHalfOpen = true;
  }

  #filter(chunk: Buffer): Buffer | undefined {
    const screen = this.#screen;
    if (screen === undefined) return chunk;
    try {
      const bytes = screen.pass(chunk);
      this.#share?.hold(screen.heldBytes > ORDINARY_BYTES ? screen.heldBytes : 0);
      return bytes;
    } catch (error) {
      this.#identity.handshakeFailed(error as Error, this.#addresses);
      this.#stream.destroy();
      return undefined;
    }
  }

  #onEvent(event: string, args: readonly unknown[]): void {
    const secure = args.find((each) => each instanceof TLSSocket);
    if (secure === undefined) return;
    if (event === 'keylog') this.#screen?.keyLogged(args[0] as Buffer, () => secure.getCipher().standardName);
    else if (event === 'secureConnection') this.#verify(secure);
    else if (event === 'tlsClientError') this.#fail(args[0] as Error, secure);
  }

  #verify(secure: TLSSocket): void {
    const socket = this.#socket;
    const identity = this.#identity;
    this.#screen = undefined;
    this.#share?.hold(0);
    // A TLS socket on a stream has no access to the TCP connection.
    for (const [name, value] of Object.entries(this.#addresses))
      Object.defineProperty(secure, name, { value });
    secure.setNoDelay = (...args) => socket.setNoDelay(...args) && secure;
    secure.setKeepAlive = (...args: unknown[]) => Reflect.apply(socket.setKeepAlive, socket, args) && secure;
    // Node only reports a broken record. It would go on reading, and keep all further input in memory.
    secure.on('error', () => secure.destroy());
    if (!identity.admits(secure)) return void secure.destroy();
    identity.follow(secure, this.#edition, this.#shown);
    this.#shown = [];
    if (secure.destroyed) return;
    const { requireCertificate, verifyAddress } = identity.policy;
    if (!requireCertificate || !verifyAddress) return this.#admitted(secure);
    identity.admitsAddress(secure).then(
      (matches) => (matches && !secure.destroyed ? this.#admitted(secure) : secure.destroy()),
      (error) => this.#fail(error, secure),
    );
  }

  #fail(error: Error, secure: TLSSocket): void {
    this.#identity.handshakeFailed(error, this.#addresses);
    secure.destroy();
  }
}
