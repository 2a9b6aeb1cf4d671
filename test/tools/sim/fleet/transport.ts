/** The network of one client. Like the SDK's own transport, it reuses an idle connection for a request or a socket. */
import { Limiter } from '@muster/admission';
import type { Timer } from '@muster/base';
import type { Reply } from '../../../../packages/gateway/src/http/reply.ts';
import { SOCKET_ATTEMPTS } from '../../../../packages/sdk/src/node/transport/undici-transport.ts';
import {
  type HttpRequest,
  type HttpResponse,
  type HttpStream,
  type RequestHeaders,
  type Socket,
  type SocketHandlers,
  type Transport,
  TransportError,
} from '../../../../packages/sdk/src/transport/transport.ts';
import { ABNORMAL_CLOSURE, Link, type Port } from './port.ts';
import { Thread, type VirtualTime } from './time.ts';

const IDLE_MS = 10_000;
/** TCP repeats a request that a full accept queue has dropped after this time, which then doubles. */
const RETRANSMIT_MS = 1000;
const REFUSED = new TransportError('ECONNREFUSED', false);

export type Network = {
  readonly time: VirtualTime;
  /** The ports of the servers that run, by URL. */
  readonly ports: Map<string, Port>;
  /** The most connections that any one client was opening at a time. */
  attemptsMax: number;
};

/** The CPU time of a client's work in milliseconds, from a profile of the SDK on a core of 2 GHz. */
export const CLIENT_COSTS = { connect: 0.4, request: 0.6, upgrade: 0.8, read: 0.06 };

/** The event loop that some clients share, with the SDK's limit on the sockets that they open at a time. */
export class ClientProcess extends Thread {
  readonly admit: NonNullable<Transport['admit']>;

  constructor(time: VirtualTime, scale: number) {
    super(time);
    const concurrency = Math.ceil(SOCKET_ATTEMPTS.concurrency / scale);
    const attempts = new Limiter({ ...SOCKET_ATTEMPTS, concurrency }, this);
    this.admit = (open) => void attempts.run(undefined, () => new Promise<void>(open), {});
  }
}

type Close = (code?: number, reason?: string) => void;

export class SimTransport implements Transport {
  /** A dead client reaches nobody. */
  isDead = false;
  readonly admit: Transport['admit'];
  readonly #process: ClientProcess | undefined;
  readonly #network: Network;
  readonly #address: string;
  #idle: { readonly link: Link; readonly timer: Timer }[] = [];
  #attempts = 0;

  /** Without a `process`, the client has a process to itself, in which its work takes no time. */
  constructor(network: Network, address: string, process: ClientProcess | undefined) {
    this.#process = process;
    // A dead client takes no turn from the others.
    this.admit = process && ((open) => this.isDead || process.admit(open));
    this.#network = network;
    this.#address = address;
  }

  async request(request: HttpRequest): Promise<HttpResponse> {
    const { status, headers, body } = await this.#exchange(request);
    const chunks = ((body ?? []) as (string | Uint8Array)[]).map((chunk) => Buffer.from(chunk));
    return { status, header: (name) => headers.get(name), body: Buffer.concat(chunks) };
  }

  /** Nothing blocks WebSockets here, so a client that falls back to event streams has mistaken a busy server for a proxy. */
  async stream(): Promise<HttpStream> {
    throw new TransportError('event streams are not simulated', false);
  }

  openSocket(url: string, headers: RequestHeaders, handlers: SocketHandlers): Socket {
    let socket: Link | undefined;
    const upgrade = (link: Link) => {
      this.#process?.spend(CLIENT_COSTS.upgrade);
      socket = link;
      link.listener = handlers;
      link.upgrade(headers);
    };
    const close = this.#connect(url, upgrade, () => handlers.onClose(ABNORMAL_CLOSURE, '', REFUSED));
    return {
      get isConnecting() {
        return !socket;
      },
      send: (text) => this.isDead || socket?.sendFrame(text),
      close,
    };
  }

  async close(): Promise<void> {}

  #exchange(request: HttpRequest): Promise<Reply> {
    const { signal } = request;
    signal.throwIfAborted();
    if (!this.isDead) this.#process?.spend(CLIENT_COSTS.request);
    return new Promise((resolve, reject) => {
      const fail = (error: unknown) => {
        signal.removeEventListener('abort', abort);
        reject(error);
      };
      const abort = () => {
        close();
        fail(signal.reason);
      };
      const send = (link: Link) => {
        link.listener = { onClose: () => fail(new TransportError('ECONNRESET', true)) };
        link.request(request, (reply) => {
          signal.removeEventListener('abort', abort);
          this.#keepIdle(link);
          resolve(reply);
        });
      };
      const close = this.#connect(request.url, send, () => fail(REFUSED));
      signal.addEventListener('abort', abort);
    });
  }

  readonly #receive = (receive: () => void): void => {
    const process = this.#process;
    if (!process) return receive();
    process.defer(() => {
      process.spend(CLIENT_COSTS.read);
      receive();
    });
  };

  #keepIdle(link: Link): void {
    link.listener = {};
    const timer = this.#network.time.schedule(IDLE_MS, () => {
      this.#idle = this.#idle.filter((idle) => idle.link !== link);
      link.leave();
    });
    this.#idle.push({ link, timer });
  }

  /** Calls `use` with an idle connection or a new one. The result closes it, or ends the attempt. */
  #connect(url: string, use: (link: Link) => void, onRefused: () => void): Close {
    const { time, ports } = this.#network;
    if (this.isDead) return () => {};
    const origin = `http://${url.split('/', 3)[2]}`;
    const idle = this.#idle.find(({ link }) => link.port === ports.get(origin) && !link.isClosedAtClient);
    if (idle) {
      this.#idle = this.#idle.filter((other) => other !== idle);
      time.cancel(idle.timer);
      use(idle.link);
      return (code, reason) => idle.link.leave(code, reason);
    }
    this.#network.attemptsMax = Math.max(this.#network.attemptsMax, ++this.#attempts);
    this.#process?.spend(CLIENT_COSTS.connect);
    let isAttempting = true;
    let link: Link | undefined;
    const finish = (next?: () => void) => {
      if (isAttempting) this.#attempts--;
      isAttempting = false;
      next?.();
    };
    const dial = (retryMs: number) => {
      const port = ports.get(origin);
      if (!port) return this.#receive(() => isAttempting && finish(onRefused));
      const opened = new Link(port, this.#address, this.#receive);
      opened.listener = { onOpen: () => finish(() => use(opened)), onClose: () => finish(onRefused) };
      if (port.enqueue(opened)) link = opened;
      else timer = time.schedule(retryMs, () => dial(2 * retryMs));
    };
    let timer = time.schedule(1, () => dial(RETRANSMIT_MS));
    return (code, reason) => {
      time.cancel(timer);
      finish();
      link?.leave(code, reason);
    };
  }
}
