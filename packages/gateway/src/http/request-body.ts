import type { IncomingMessage } from 'node:http';
import { type ClientId, getScheduler, identifyClient, type MemoryBudget } from '@muster/admission';
import { ByteCollector, type Clock, EMPTY_BYTES } from '@muster/base';
import type { Context } from 'hono';
import type { IncomingHead } from './exchange.ts';
import { nodeEnv } from './node-bindings.ts';

export type BodyFailure =
  /** `length` is the declared length, or the number of bytes received so far. */
  | { readonly why: 'tooLarge'; readonly length: number }
  /** The budget for all clients is exhausted, and this client holds the most. */
  | { readonly why: 'crowded' };

export type BodyOptions = { readonly maxBytes: number; readonly budget: MemoryBudget; readonly clock: Clock };

/** Decoding a body of this size takes a millisecond or more. */
const LARGE_BYTES = 128 * 1024;

/** Identifies the connection. Under HTTP/2, each request has a socket object of its own, with the connection as `parent`. */
function getConnection(req: IncomingHead): object {
  return (req.socket as { readonly parent?: object }).parent ?? req.socket;
}

/** Identifies the client whose budget a request is charged to. */
export function getClientId(req: IncomingHead): ClientId {
  return identifyClient(req.socket, getConnection(req));
}

/** A request that did not come through Node's HTTP server counts as a client of its own. */
export function clientIdIn(c: Context): ClientId {
  const { incoming } = nodeEnv(c);
  return incoming === undefined ? { address: '', connection: c } : getClientId(incoming);
}

/**
 * Reads a request's body and calls `done` once, unless the client disconnects first. After a failure the rest of the
 * body is discarded, because closing the connection could lose the error response.
 */
export function readRequestBody(
  req: IncomingMessage,
  { maxBytes, budget, clock }: BodyOptions,
  done: (body: Uint8Array | BodyFailure) => void,
): void {
  const announced = Number(req.headers['content-length'] ?? Number.NaN);
  let collector: ByteCollector | undefined;
  let whole: Uint8Array | undefined;
  let over = false;
  const finish = (body: Uint8Array | BodyFailure): void => {
    if (over) return;
    over = true;
    collector?.clear();
    done(body);
  };
  req.on('data', (chunk: Buffer) => {
    if (over) return;
    // Nearly every body arrives in one chunk, which needs neither a copy nor accounting.
    if (chunk.length === announced && chunk.length <= maxBytes) {
      whole = chunk;
      return;
    }
    collector ??= new ByteCollector(
      Math.min(announced || maxBytes, maxBytes),
      budget.share(getClientId(req), () => finish({ why: 'crowded' })),
    );
    if (collector.length + chunk.length > maxBytes) {
      finish({ why: 'tooLarge', length: collector.length + chunk.length });
    } else collector.push(chunk);
  });
  const deliver = (): void => finish(whole ?? collector?.bytes ?? EMPTY_BYTES);
  const abandon = (): void => {
    over = true;
    collector?.clear();
  };
  req.on('end', () => {
    if ((collector?.length ?? 0) < LARGE_BYTES) return deliver();
    const { socket } = req;
    // Uploads that share the thread fairly also end together. While they wait, they still count against the budget.
    // A client that left in the meantime is not served: its address, which the limits need, may be gone too.
    getScheduler(clock).queues.parse.submit(getClientId(req), () =>
      socket.destroyed ? abandon() : deliver(),
    );
  });
  req.on('close', () => {
    if (!req.readableEnded) abandon();
  });
  if (announced > maxBytes) finish({ why: 'tooLarge', length: announced });
}
