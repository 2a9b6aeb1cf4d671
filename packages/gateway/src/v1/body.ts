import type { IncomingMessage } from 'node:http';
import { KvError } from '@muster/contract';
import type { Context } from 'hono';
import { type BodyOptions, readFetchBody, readRequestBody } from '../middleware/request-body.ts';

/** hono's adapter provides Node's request, and uses `rawBody` as the body once it is set. */
type NodeEnv = { readonly incoming?: IncomingMessage & { rawBody?: Buffer } };

/** Rejects with UNSUPPORTED_MEDIA_TYPE (compressed), PAYLOAD_TOO_LARGE or TOO_MANY_REQUESTS (over budget). */
export async function readBody(c: Context, options: BodyOptions): Promise<Uint8Array> {
  const encoding = c.req.header('content-encoding') ?? 'identity';
  if (encoding.toLowerCase() !== 'identity') {
    const detail = `Content-Encoding: ${encoding} is not taken: send the body as it is`;
    throw new KvError('UNSUPPORTED_MEDIA_TYPE', { detail });
  }
  const { incoming } = (c.env ?? {}) as NodeEnv;
  const body =
    incoming === undefined
      ? await readFetchBody(c.req.raw, options.maxBytes)
      : await new Promise<Awaited<ReturnType<typeof readFetchBody>>>((done) =>
          readRequestBody(incoming, options, done),
        );
  if ('why' in body) {
    if (body.why === 'crowded') throw new KvError('TOO_MANY_REQUESTS');
    throw new KvError('PAYLOAD_TOO_LARGE', { detail: `the body is larger than ${options.maxBytes} bytes` });
  }
  if (incoming !== undefined) incoming.rawBody = Buffer.from(body.buffer, body.byteOffset, body.length);
  return body;
}
