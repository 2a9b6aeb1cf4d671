/** Connects hono to the client port's short way, as `@hono/node-server` connects it to `node:http`. */
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import type { Log } from '@muster/base';
import { cutFailed } from '../http/error-boundary.ts';
import { type RequestHead, roomOrEnd, type ShortResponder } from '../http/exchange.ts';
import type { Reply } from '../http/reply.ts';
import { plainTarget, targetFault } from '../http/request-target.ts';
import type { V1Handler } from './http-handler.ts';

/** The result takes a request under `/v1`. It returns false, without any effect, if `node:http` must serve it. */
export function shortAdapter(handler: V1Handler, log: Log<'error'>) {
  return (req: RequestHead, body: Buffer, res: ShortResponder): boolean => {
    const target = plainTarget(req.url as string);
    // A watch has no end, so it needs `oneAtATime` to notice a client that has left behind pipelined requests.
    if (target.startsWith('/v1/watch') || targetFault(target) !== undefined) return false;
    const fail = (error: unknown): void => cutFailed(log, req, error);
    const request = new ShortRequest(req, target, res) as unknown as Request;
    const done = handler(request, { incoming: req, outgoing: res, body }, (reply) => {
      send(reply, res)?.catch(fail);
      return RESPONSE_ALREADY_SENT;
    });
    if (done instanceof Promise) done.catch(fail);
    return true;
  };
}

/** The part of the platform's `Request` that hono and the routes use. */
class ShortRequest {
  readonly method: string | undefined;
  readonly url: string;
  readonly headers: { get(name: string): unknown };
  readonly #res: ShortResponder;
  #signal: AbortSignal | undefined;

  constructor({ method, headers }: RequestHead, target: string, res: ShortResponder) {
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

function send({ status, headers, body }: Reply, res: ShortResponder): Promise<void> | undefined {
  const { fields } = headers;
  if (body === null || !('getReader' in body)) return void res.send(status, fields, body ?? []);
  res.writeHead(status, fields);
  return sendStream(body, res);
}

async function sendStream(body: ReadableStream<Uint8Array>, res: ShortResponder): Promise<void> {
  const reader = body.getReader();
  const cancel = (): void => void reader.cancel().catch(() => {});
  res.on('close', cancel);
  while (!res.destroyed) {
    const { done, value } = await reader.read();
    if (res.destroyed) break;
    if (done) return void res.end();
    res.write(value);
    if (res.writableNeedDrain) await roomOrEnd(res);
  }
  cancel();
}
