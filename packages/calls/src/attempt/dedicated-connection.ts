import http, { type ClientRequest } from 'node:http';
import https from 'node:https';
import type { Socket } from 'node:net';
import type { Off } from '@muster/contract/client';
import type { Target } from '../pick/target.ts';
import { type ConnectionDrains, closeAfterGrace } from './drains.ts';

/**
 * A connection of HTTP/1.1 that carries the requests of only one client of a proxy, one after another. It is in no shared pool and has
 * no idle timeout. The first request opens it, and a request that has to go to another instance replaces it.
 */
export class DedicatedConnection {
  /** The instance at the other end, to which further calls go while their route allows it. */
  target: Target | undefined;
  /** Whether that instance drains, so that the client should leave soon. */
  isDraining = false;
  readonly #onEnd: (() => void) | undefined;
  /** There is an agent for `http:`, and one for `https:`. */
  readonly #agents: Record<string, http.Agent> = {};
  #socket: Socket | undefined;
  #offDrain: Off | undefined;

  /**
   * `onEnd` is called, perhaps repeatedly, when the server ends the connection or a drain's grace is over. The owner then lets the
   * running request finish, and calls `close`. Without `onEnd`, the connection closes after its first response.
   */
  constructor(onEnd?: () => void) {
    this.#onEnd = onEnd;
  }

  getAgent(protocol: string): http.Agent {
    const { Agent } = protocol === 'https:' ? https : http;
    this.#agents[protocol] ??= new Agent({ keepAlive: this.#onEnd !== undefined, maxSockets: 1 });
    return this.#agents[protocol];
  }

  /** Records the instance that gets a request, and follows its drains. */
  pin(target: Target, drains: ConnectionDrains): void {
    if (!this.#onEnd || target === this.target) return;

    const endAfterGrace = closeAfterGrace(this.#onEnd);
    this.#unpin();
    this.target = target;
    this.#offDrain = drains.follow(target.identity, () => {
      const cancel = endAfterGrace();
      this.isDraining = true;
      return () => {
        this.isDraining = false;
        cancel();
      };
    });
  }

  /** Follows a request that has got its socket from `getAgent`, to learn when the connection ends. */
  follow(request: ClientRequest): void {
    request.prependListener('response', () => {
      if (!request.shouldKeepAlive) this.#onEnd?.();
    });

    const socket = request.socket as Socket;
    if (socket === this.#socket) return;

    this.#socket?.destroy();
    this.#socket = socket;
    socket.once('close', () => {
      if (socket !== this.#socket) return;

      this.#unpin();
      // A server that has never responded holds no state that a retry would lack.
      if (socket.bytesRead > 0) this.#onEnd?.();
    });
  }

  /** Cuts the connection, unless an upgrade has taken it over. */
  close(): void {
    this.#unpin();
    this.#socket = undefined;
    for (const agent of Object.values(this.#agents)) agent.destroy();
  }

  #unpin(): void {
    this.#offDrain?.();
    this.#offDrain = undefined;
    this.target = undefined;
  }
}
