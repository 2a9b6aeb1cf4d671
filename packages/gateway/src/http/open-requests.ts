import type { IncomingMessage, ServerResponse } from 'node:http';
import type { BudgetShare, MemoryBudget } from '@muster/admission';
import { type Clock, InFlightMap } from '@muster/base';
import type { Context } from 'hono';
import { BodyDeadline } from './body-deadline.ts';
import { nodeEnv } from './node-bindings.ts';
import { getClientId } from './request-body.ts';

/** The polling interval. The server can write only a small part of its budget in this time. */
const POLL_MS = 100;
/** Buffers up to this size are not charged: any open request costs as much. */
const SHORT_BYTES = 1024;

type OpenRequest = {
  readonly id: number;
  readonly req: IncomingMessage;
  readonly res: ServerResponse;
  readonly kind: 'unary' | 'stream';
  share: BudgetShare | undefined;
};

/**
 * Charges clients for what Node buffers for their open requests: unread responses and unread bodies. It polls, because
 * responses are written in many ways and nearly all are finished before the next poll.
 */
export class OpenRequests {
  readonly bodyDeadline: BodyDeadline;
  readonly #clock: Clock;
  readonly #budget: MemoryBudget;
  readonly #open = new InFlightMap<OpenRequest>();
  #added = 0;
  #isPolling = false;

  constructor(clock: Clock, budget: MemoryBudget, bodyTimeoutMs: number) {
    this.bodyDeadline = new BodyDeadline(clock, bodyTimeoutMs);
    this.#clock = clock;
    this.#budget = budget;
  }

  /** A stream accounts for its own output, and its body has no deadline. Its unread input is charged here. */
  add(req: IncomingMessage, res: ServerResponse, kind: OpenRequest['kind'] = 'unary'): void {
    if (kind === 'unary') this.bodyDeadline.add(req);
    const id = this.#added++;
    this.#open.set(id, { id, req, res, kind, share: undefined });
    res.once('close', () => this.#remove(id));
    if (!this.#isPolling) this.#schedule();
  }

  #schedule(): void {
    this.#isPolling = true;
    this.#clock.schedule(POLL_MS, () => {
      this.#isPolling = false;
      for (const open of this.#open.values()) this.#poll(open);
      if (this.#open.size > 0) this.#schedule();
    });
  }

  #poll(open: OpenRequest): void {
    const { id, req, res } = open;
    // A pipelined request that is still queued gets no `close` event when its connection ends.
    if (req.socket.destroyed) return this.#remove(id);
    // `readBody` leaves the body of a request under /v1 here.
    const { rawBody } = req as { readonly rawBody?: Buffer };
    const bytes =
      (open.kind === 'stream' ? 0 : res.writableLength) + req.readableLength + (rawBody?.length ?? 0);
    if (bytes > SHORT_BYTES) open.share ??= this.#budget.share(getClientId(req), () => req.socket.destroy());
    open.share?.hold(bytes > SHORT_BYTES ? bytes : 0);
  }

  #remove(id: number): void {
    this.#open.get(id)?.share?.hold(0);
    this.#open.delete(id);
  }
}

/** Aborts a response by destroying its HTTP/2 stream or its HTTP/1.1 connection. */
export function abortResponseIn(c: Context): void {
  nodeEnv(c).incoming?.socket.destroy();
}
