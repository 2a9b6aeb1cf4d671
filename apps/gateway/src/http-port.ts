/** Where the gateway listens: HTTP/1.1 with WebSocket upgrades, plain and over TLS. */
import {
  createServer as createHttpServer,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { assert, type ByteBudget, deferred } from '@muster/base';
import { closeServers, guardTls, InputTurns, type Places, type TlsIdentity, takeWaiting } from '@muster/port';
import { NodeClock } from '@muster/port/clock';
import { StartRefused } from './flags.ts';

type HttpPortOptions = {
  readonly urls: readonly string[];
  readonly request: (req: IncomingMessage, res: ServerResponse) => void;
  readonly upgrade: (req: IncomingMessage, socket: Duplex, head: Buffer) => void;
  /** For the https URLs. */
  readonly tls: TlsIdentity | undefined;
  readonly serverOptions: { readonly maxHeaderSize: number; readonly headersTimeout: number };
  readonly places: Places;
  /** For what its callers have sent and nobody reads yet. */
  readonly budget?: ByteBudget | undefined;
};

/** Idle connections are kept for reuse this long; load balancers close theirs after 60 s. */
const KEEP_ALIVE_MS = 75_000;
/** Connections that wait to be taken, or as many as the system allows: beyond, clients try again after a second. */
const BACKLOG = 4096;

export class HttpPort {
  readonly #options: HttpPortOptions;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #inputs: InputTurns;
  #closing = false;

  private constructor(options: HttpPortOptions) {
    this.#options = options;
    this.#inputs = new InputTurns(new NodeClock(), options.budget);
  }

  /** Binds every URL, or none. Throws `StartRefused` for an address that is not to be had. */
  static async open(options: HttpPortOptions): Promise<HttpPort> {
    const port = new HttpPort(options);
    try {
      for (const url of options.urls) await port.#listen(url);
    } catch (error) {
      port.#destroy();
      throw error;
    }
    return port;
  }

  /** `host:port` of every server, in the order of the URLs. */
  get addresses(): readonly string[] {
    return this.#servers.map((server) => {
      const address = server.address();
      return typeof address === 'object' && address !== null ? `${address.address}:${address.port}` : '';
    });
  }

  get connections(): number {
    return this.#sockets.size;
  }

  /** Before `close`: serves those who are connected and whom Node has not taken yet. */
  takeWaiting(): Promise<void> {
    return takeWaiting(this.#servers);
  }

  /** Takes no more connections, answers what runs with `Connection: close`, and cuts the rest after `graceMs`. */
  async close(graceMs: number): Promise<void> {
    this.#closing = true;
    const cut = setTimeout(() => this.#destroy(), graceMs);
    await closeServers(this.#servers, graceMs, () => {
      for (const server of this.#servers) server.closeIdleConnections();
    });
    clearTimeout(cut);
    this.#destroy();
  }

  #destroy(): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #listen(url: string): Promise<void> {
    const { hostname, port } = new URL(url);
    // `URL` leaves the port of the scheme itself out.
    const portNumber = Number(port || (url.startsWith('https:') ? 443 : 80));
    const host = hostname === 'localhost' ? '127.0.0.1' : hostname.replace(/^\[(.*)\]$/, '$1');
    const server = url.startsWith('https:') ? this.#tlsServer() : this.#plainServer();
    server.on('request', (req, res) => {
      if (this.#closing) res.setHeader('Connection', 'close');
      const { socket } = req;
      const place = this.#options.places.of(socket);
      place?.begin();
      this.#inputs.begin(socket);
      res.once('close', () => {
        place?.end();
        this.#inputs.end(socket);
      });
      this.#options.request(req, res);
    });
    server.on('upgrade', (req, socket, head) => {
      this.#options.places.of(req.socket)?.begin();
      this.#options.upgrade(req, socket, this.#inputs.behind(req.socket, head));
    });
    const bound = deferred<void>();
    // Later ones, too, are heard here: of a connection that could not be taken, as when no descriptors are left.
    server.on('error', (error: NodeJS.ErrnoException) => {
      bound.reject(new StartRefused(`listen ${url}: ${error.code ?? error.message}`));
    });
    server.listen({ host, port: portNumber, backlog: BACKLOG }, () => bound.resolve());
    await bound.promise;
    this.#servers.push(server);
  }

  #plainServer(): Server {
    const server = createHttpServer(this.#httpOptions());
    const serve = takeListener(server, 'connection');
    server.on('connection', (socket) => {
      if (this.#admit(socket)) this.#inputs.serve(socket, serve);
    });
    return server;
  }

  #tlsServer(): Server {
    const { tls } = this.#options;
    assert(tls !== undefined, 'an https URL has an identity');
    const server = createHttpsServer({
      ...this.#httpOptions(),
      ...tls.serverOptions,
      ALPNProtocols: ['http/1.1'],
    });
    server.on('connection', (socket: Socket) => void this.#admit(socket));
    const serve = takeListener(server, 'secureConnection');
    guardTls(server, tls, (socket) => this.#inputs.serve(socket, serve));
    return server;
  }

  #httpOptions() {
    return {
      ...this.#options.serverOptions,
      // Bodies of watches stay open for as long as the watch: the gateway guards bodies itself.
      requestTimeout: 0,
      keepAliveTimeout: KEEP_ALIVE_MS,
      noDelay: true,
    };
  }

  #admit(socket: Socket): boolean {
    if (this.#closing || !this.#options.places.admit(socket)) {
      socket.destroy();
      return false;
    }
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    return true;
  }
}

/** Takes a server's own listener away, for a stand-in that calls it. */
function takeListener(server: Server, event: string): (socket: Socket) => void {
  const [listener] = server.listeners(event);
  assert(listener !== undefined, () => `the server listens to ${event}`);
  server.removeAllListeners(event);
  return (socket) => void listener.call(server, socket);
}
