import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock, Timer } from '@muster/base';

/**
 * Closes connections whose request body does not arrive in time. Node's `requestTimeout` is unsuitable, because a watch
 * keeps its body open. Two generations of requests replace a timer per request, so a body gets between one and two
 * timeouts.
 */
export class BodyDeadline {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  #young = new Set<IncomingMessage>();
  #old = new Set<IncomingMessage>();
  /** The request that each connection added last. Only its body can be incomplete. */
  readonly #latest = new WeakMap<Socket, IncomingMessage>();
  #timer: Timer | undefined;

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  add(req: IncomingMessage): void {
    const { socket, headers } = req;
    const mayHaveBody =
      req.httpVersionMajor !== 1 || (headers['content-length'] ?? headers['transfer-encoding']) !== undefined;
    if (socket.destroyed || !mayHaveBody) return;
    this.#young.add(req);
    const settle = (): void => this.#settle(req);
    req.once('end', settle).once('close', settle);
    if (this.#timer === undefined) this.#schedule();
    if (req.httpVersionMajor !== 1) return;
    // Node emits no `close` for a request whose connection ends after the response and before the end of the body.
    if (!this.#latest.has(socket))
      socket.once('close', () => this.#settle(this.#latest.get(socket) as IncomingMessage));
    this.#latest.set(socket, req);
  }

  /** If the body is still arriving after the response, its deadline stays in force. */
  #settle(req: IncomingMessage): void {
    if (!req.complete && !req.socket.destroyed) return;
    if (!this.#young.delete(req)) this.#old.delete(req);
  }

  /** Stops the timer, which would keep the process alive. */
  close(): void {
    if (this.#timer !== undefined) this.#clock.cancel(this.#timer);
  }

  #schedule(): void {
    this.#timer = this.#clock.schedule(this.#timeoutMs, () => this.#sweep());
  }

  #sweep(): void {
    this.#timer = undefined;
    for (const req of this.#old) if (!req.complete) req.socket.destroy();
    this.#old = this.#young;
    this.#young = new Set();
    if (this.#old.size > 0) this.#schedule();
  }
}
