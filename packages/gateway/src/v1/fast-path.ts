/** Connects hono to the client port's fast path, as `@hono/node-server` connects it to `node:http`. */

import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import { drainedOrClosed, type Log } from '@muster/base';
import { abortOnError } from '../http/error-boundary.ts';
import type { FastPathResponder, IncomingHead } from '../http/exchange.ts';
import type { Reply } from '../http/reply.ts';
import { normalizeTarget, targetError } from '../http/request-target.ts';
import type { V1Handler } from './http-handler.ts';

/** The result takes a request under `/v1`. It returns false, without any effect, if `node:http` must serve it. */
export function fastPathAdapter(handler: V1Handler, log: Log<'error'>) {
  return (req: IncomingHead, body: Buffer, res: FastPathResponder): boolean => {
    const target = normalizeTarget(req.url as string);
    // A watch has no end, so it needs `serializePipelined` to notice a client that has left behind pipelined requests.
    if (target.startsWith('/v1/watch') || targetError(target) !== undefined) return false;
    const fail = (error: unknown): void => abortOnError(log, req, error);
    const request = new FastPathRequest(req, target, res) as unknown as Request;
    const done = handler(request, { incoming: req, outgoing: res, body }, (reply) => {
      send(reply, res)?.catch(fail);
      return RESPONSE_ALREADY_SENT;
    });
    if (done instanceof Promise) done.catch(fail);
    return true;
  };
}

/** The part of the platform's `Request` that hono and the routes use. */
class FastPathRequest {
  readonly method: string | undefined;
  readonly url: string;
  readonly headers: { get(name: string): unknown };
  readonly #res: FastPathResponder;
  #signal: AbortSignal | undefined;

  constructor({ method, headers }: IncomingHead, target: string, res: FastPathResponder) {
    this.method = method;
    this.url = `http://localhost${target}`;
    this.headers = { get: (name) => headers[name.toLowerCase()] ?? null };
    this.#res = res;
  }

  /** Fires when the client leaves. */
  get signal(): AbortSignal {
    if (this.#signal === undefined) {
      const controller = new AbortController();
      if (this.#res.destroyed) controller.abort();
      else this.#res.on('close', () => controller.abort());
      this.#signal = controller.signal;
    }
    return this.#signal;
  }
}

function send({ status, headers, body }: Reply, res: FastPathResponder): Promise<void> | undefined {
  const { fields } = headers;
  if (body === null || !('getReader' in body)) return void res.send(status, fields, body ?? []);
  res.writeHead(status, fields);
  return sendStream(body, res);
}

async function sendStream(body: ReadableStream<Uint8Array>, res: FastPathResponder): Promise<void> {
  const reader = body.getReader();
  const cancel = (): void => void reader.cancel().catch(() => {});
  res.on('close', cancel);
  while (!res.destroyed) {
    const { done, value } = await reader.read();
    if (res.destroyed) break;
    if (done) return void res.end();
    res.write(value);
    if (res.writableNeedDrain) await drainedOrClosed(res);
  }
  cancel();
}
