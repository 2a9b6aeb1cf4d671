import type { IncomingMessage } from 'node:http';
import { readAtMost } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Context } from 'hono';
import { nodeEnv } from '../../http/node-bindings.ts';
import { type BodyFailure, type BodyOptions, readRequestBody } from '../../http/request-body.ts';

/** Fails with UNSUPPORTED_MEDIA_TYPE (compressed), PAYLOAD_TOO_LARGE or TOO_MANY_REQUESTS (over budget). */
export function readBody(c: Context, options: BodyOptions): Uint8Array | Promise<Uint8Array> {
  const encoding = c.req.header('content-encoding') ?? 'identity';
  if (encoding.toLowerCase() !== 'identity') {
    const detail = `Content-Encoding: ${encoding} is not supported: send the body uncompressed`;
    throw new KvError('UNSUPPORTED_MEDIA_TYPE', { detail });
  }
  const { body, incoming } = nodeEnv(c);
  if (body === undefined)
    return incoming ? readStream(incoming as IncomingMessage, options) : readFetchBody(c.req.raw, options);
  if (body.length > options.maxBytes) throw tooLarge(options);
  return body;
}

/** Reads the body of a request that did not come through Node's HTTP server, as in tests. */
function readFetchBody(request: Request, options: BodyOptions): Promise<Uint8Array> {
  return readAtMost(request.body ?? [], options.maxBytes, () => tooLarge(options));
}

const tooLarge = ({ maxBytes }: BodyOptions): KvError =>
  new KvError('PAYLOAD_TOO_LARGE', { detail: `the body is larger than ${maxBytes} bytes` });

async function readStream(
  incoming: IncomingMessage & { rawBody?: Buffer },
  options: BodyOptions,
): Promise<Uint8Array> {
  const body = await new Promise<Uint8Array | BodyFailure>((done) =>
    readRequestBody(incoming, options, done),
  );
  if ('why' in body) throw body.why === 'crowded' ? new KvError('TOO_MANY_REQUESTS') : tooLarge(options);
  // hono's adapter reads the body from here from now on.
  incoming.rawBody = Buffer.from(body.buffer, body.byteOffset, body.length);
  return body;
}
