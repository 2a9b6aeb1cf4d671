import http, { type ClientRequest } from 'node:http';
import https, { type RequestOptions } from 'node:https';
import { isIP, type Socket } from 'node:net';
import { withoutBrackets } from '@muster/base';
import { type Connections, INSTANCE_IDLE_MS } from '@muster/calls';
import { errors } from '@muster/calls/undici';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '@muster/services';
import { AGENT_IDLE_MS } from '../../../core/limits.ts';
import type { AgentWithAddRequest } from '../../process/private-names.ts';

/** Node lowers an agent's timeout to a second less than a server announces. This is the highest that it takes. */
const UNANNOUNCED_MS = 2 ** 31 - 1;

/** A request's wait for a connection. One of the two methods is called. */
type ConnectionWaiter = {
  /** Returns whether the request still wants the connection. */
  connected(): boolean;
  failed(error: Error): void;
};

/**
 * Keeps the connections of `node:http` to one instance in an agent of Node's. A request gets a new socket only when it has
 * connected, so that a failure to connect leaves the request untouched for another instance.
 */
export class InstanceAgent {
  readonly #agent: AgentWithAddRequest;
  readonly #address: RequestOptions;
  readonly #isTls: boolean;
  /** Node calls `reuseSocket` or `createConnection` within `addRequest`, and they take the waiter from here. */
  #waiter: ConnectionWaiter | undefined;
  /** The newest idle connection is too old from then on. Its timer comes too late if the process was blocked. */
  #idleUntilMs = 0;

  constructor({ origin, tls }: Connections) {
    const { protocol, hostname, port } = new URL(origin);
    const host = withoutBrackets(hostname);
    this.#isTls = protocol === 'https:';
    // Without a server name, Node would take the request's `Host`.
    this.#address = { host, port: port || (this.#isTls ? 443 : 80), servername: isIP(host) ? '' : host };
    const options = { ...tls, keepAlive: true, timeout: UNANNOUNCED_MS } as https.AgentOptions;
    const agent = new (this.#isTls ? https : http).Agent(options) as AgentWithAddRequest;
    const { keepSocketAlive, reuseSocket, createConnection, getName } = agent;
    // Node builds and hashes the name of a socket's pool three times for each request.
    agent.getName = (options = {}) => (this.#isPlain(options) ? origin : getName.call(agent, options));
    agent.keepSocketAlive = (socket: Socket) => {
      const isKept = keepSocketAlive.call(agent, socket);
      const announcedMs = socket.timeout || UNANNOUNCED_MS;
      const idleMs = announcedMs < UNANNOUNCED_MS ? Math.min(announcedMs, AGENT_IDLE_MS) : INSTANCE_IDLE_MS;
      socket.setTimeout(idleMs);
      this.#idleUntilMs = performance.now() + idleMs;
      return isKept;
    };
    agent.reuseSocket = (socket: Socket, request) => {
      reuseSocket.call(agent, socket, request);
      socket.setTimeout(0);
      this.#waiter?.connected();
    };
    agent.createConnection = (options, done) => {
      const waiter = this.#waiter as ConnectionWaiter;
      try {
        const socket = createConnection.call(agent, options) as Socket;
        this.#whenConnected(socket, waiter, () => done?.(null, socket));
      } catch (error) {
        waiter.failed(error as Error);
      }
      return undefined;
    };
    this.#agent = agent;
  }

  /** Gives the request a connection, unless the waiter refuses it. `options` are the request's own. */
  connect(request: ClientRequest, options: RequestOptions, waiter: ConnectionWaiter): void {
    if (performance.now() > this.#idleUntilMs) this.closeIdle();
    this.#waiter = waiter;
    this.#agent.addRequest(
      request,
      this.#isPlain(options) ? this.#address : { ...options, ...this.#address },
    );
    this.#waiter = undefined;
  }

  /** Closes the idle connections now, and the others when their requests are complete. */
  close(): void {
    this.#agent.maxFreeSockets = 0;
    this.closeIdle();
  }

  closeIdle(): void {
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket?.destroy();
  }

  /** Most requests have nothing to say about their socket. */
  #isPlain({ localAddress, family, lookup }: RequestOptions): boolean {
    return !this.#isTls && !localAddress && !family && !lookup;
  }

  #whenConnected(socket: Socket, waiter: ConnectionWaiter, handOver: () => void): void {
    const { host, port } = this.#address;
    const timer = setTimeout(() => {
      const text = `${host}:${port} accepted no connection within ${INSTANCE_CONNECT_TIMEOUT_MS} ms`;
      socket.destroy(new errors.ConnectTimeoutError(text));
    }, INSTANCE_CONNECT_TIMEOUT_MS).unref();
    const onError = (error: Error) => {
      clearTimeout(timer);
      waiter.failed(error);
    };
    socket.once('error', onError).once(this.#isTls ? 'secureConnect' : 'connect', () => {
      clearTimeout(timer);
      socket.off('error', onError);
      if (waiter.connected()) handOver();
      else socket.destroy();
    });
  }
}
