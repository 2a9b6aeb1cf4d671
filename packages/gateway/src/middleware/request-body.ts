import type { IncomingMessage } from 'node:http';
import type { Http2ServerRequest } from 'node:http2';
import { type ByteBudget, type Clock, Collector, type Holder, longStepsOf } from '@muster/base';
import type { Context } from 'hono';

/** Why a body did not come whole. */
export type BodyFailure =
  /** It is longer than it may be: `length` is what it said, or what has come. */
  | { readonly why: 'tooLarge'; readonly length: number }
  /** The server holds too much for its clients, and for this one most. */
  | { readonly why: 'crowded' };

export type BodyOptions = { readonly maxBytes: number; readonly budget: ByteBudget; readonly clock: Clock };

/** Decoding a body of this size takes a millisecond or more. */
const LARGE_BYTES = 128 * 1024;

/** One object for each connection: Node shows each request of HTTP/2 a socket of its own. */
function connectionOf(req: IncomingMessage): object {
  return (req as unknown as Partial<Http2ServerRequest>).stream?.session ?? req.socket;
}

/** Who sent a request, for what is held for him. */
export function holderOf(req: IncomingMessage): Holder {
  return { address: req.socket.remoteAddress ?? '', connection: connectionOf(req) };
}

/** The same of hono's context; a request that Node did not bring stands for itself. */
export function holderIn(c: Context): Holder {
  const { incoming } = (c.env ?? {}) as { readonly incoming?: IncomingMessage };
  return incoming === undefined ? { address: '', connection: c } : holderOf(incoming);
}

/**
 * Reads a request's body and calls `done` once, unless the client is gone before. What still comes after a failure is
 * dropped as it comes: ending the connection could destroy the answer on its way.
 */
export function readRequestBody(
  req: IncomingMessage,
  { maxBytes, budget, clock }: BodyOptions,
  done: (body: Uint8Array | BodyFailure) => void,
): void {
  const announced = Number(req.headers['content-length'] ?? Number.NaN);
  let collector: Collector | undefined;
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
    // Nearly every body comes in one piece: nothing is held for it.
    if (chunk.length === announced && chunk.length <= maxBytes) {
      whole = chunk;
      return;
    }
    collector ??= new Collector(
      Math.min(announced || maxBytes, maxBytes),
      budget.share(holderOf(req), () => finish({ why: 'crowded' })),
    );
    if (collector.length + chunk.length > maxBytes) {
      finish({ why: 'tooLarge', length: collector.length + chunk.length });
    } else collector.push(chunk);
  });
  const deliver = (): void => finish(whole ?? collector?.bytes ?? EMPTY);
  req.on('end', () => {
    // Uploads that share the thread fairly also end together. While they wait, they still count against the budget.
    if ((collector?.length ?? 0) >= LARGE_BYTES) longStepsOf(clock).run(holderOf(req), deliver);
    else deliver();
  });
  req.on('close', () => {
    if (req.readableEnded) return;
    over = true;
    collector?.clear();
  });
  if (announced > maxBytes) finish({ why: 'tooLarge', length: announced });
}

const EMPTY = new Uint8Array(0);

/** The same for fetch's requests, which Node's HTTP did not bring: those of tests and of other runtimes. */
export async function readFetchBody(request: Request, maxBytes: number): Promise<Uint8Array | BodyFailure> {
  const collector = new Collector(maxBytes);
  for await (const chunk of request.body ?? []) {
    const length = collector.length + chunk.length;
    if (length > maxBytes) return { why: 'tooLarge', length };
    collector.push(chunk);
  }
  return collector.bytes;
}
