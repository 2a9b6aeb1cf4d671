/** Applies the rate limit to HTTP requests. */
import { KvError } from '@muster/contract';
import { errorBody, tooManyRequests } from '@muster/etcd';
import type { MiddlewareHandler } from 'hono';
import { callOptions } from '../etcd-json/etcd-json.ts';
import type { RawHeaders } from '../middleware/cors.ts';
import type { RequestHead, Responder } from '../middleware/exchange.ts';
import { toResponse } from '../middleware/reply.ts';
import { firstValue, nodeEnv, sourceOf } from '../middleware/source.ts';
import { bearerToken } from '../v1/credentials.ts';
import { problemResponse } from '../v1/errors.ts';
import type { RateLimit, RateVerdict } from './rate-limit.ts';

const seconds = (ms: number): string => String(Math.max(1, Math.ceil(ms / 1000)));

/** Follows the IETF httpapi draft on `RateLimit` headers. The policy is named `address`, `token` or `user`. */
function headersOf(
  { by, max, left, resetMs }: RateVerdict,
  windowMs: number,
): Readonly<Record<string, string>> {
  return {
    'ratelimit-policy': `"${by}";q=${max};w=${seconds(windowMs)}`,
    ratelimit: `"${by}";r=${left};t=${seconds(resetMs)}`,
  };
}

/** Limits `/v1`. Every response reports the remaining budget; a refusal is a problem with `Retry-After`. */
export function rateLimited(rate: RateLimit | undefined): MiddlewareHandler {
  return async (c, next) => {
    if (rate === undefined) return next();
    const token = bearerToken(c.req.header('authorization'));
    const verdict = rate.take({ address: sourceOf(c), token }, c.req.path);
    const headers = headersOf(verdict, rate.windowMs);
    if (verdict.ok) {
      const { outgoing } = nodeEnv(c);
      for (const [name, value] of Object.entries(headers)) outgoing?.setHeader(name, value);
      return next();
    }
    const detail = `more than ${verdict.max} requests in ${seconds(rate.windowMs)} s from this ${verdict.by}`;
    const about = { instance: c.req.path };
    return toResponse(
      problemResponse(new KvError('RATE_LIMITED', { detail }), about, {
        ...headers,
        'retry-after': seconds(verdict.resetMs),
      }),
    );
  };
}

/** Limits `/v3`. Returns true if it has refused the request with etcd's error. */
export function refusedByRate(rate: RateLimit, req: RequestHead, res: Responder, cors: RawHeaders): boolean {
  const { token } = callOptions((name) =>
    name === 'grpc-timeout' ? undefined : firstValue(req.headers[name]),
  );
  const path = (req.url as string).split('?', 1)[0] as string;
  const verdict = rate.take({ address: req.socket.remoteAddress, token }, path);
  if (verdict.ok) return false;
  const body = errorBody(tooManyRequests());
  const length = String(Buffer.byteLength(body));
  const own = [
    'Content-Type',
    'application/json',
    'Content-Length',
    length,
    'Retry-After',
    seconds(verdict.resetMs),
  ];
  res.writeHead(429, [...cors, ...own]);
  res.end(body, 'utf8');
  return true;
}
