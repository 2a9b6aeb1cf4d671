/** Applies the rate limit to HTTP requests. */
import { KvError } from '@muster/contract';
import { errorBody, tooManyRequests } from '@muster/etcd';
import type { RateLimit, RateVerdict } from '../rate/rate-limit.ts';
import { callOptions } from '../v3/etcd-json.ts';
import type { RawHeaders } from './cors.ts';
import { bearerToken } from './credentials.ts';
import type { RequestHead, Responder } from './exchange.ts';
import { firstValue } from './node-bindings.ts';
import { problemResponse } from './problem-details.ts';
import type { Reply } from './reply.ts';

const seconds = (ms: number): string => String(Math.max(1, Math.ceil(ms / 1000)));

/** Follows the IETF httpapi draft on `RateLimit` headers. The policy is named `address`, `token` or `user`. */
function headersOf({ by, max, left, resetMs }: RateVerdict, windowMs: number): RawHeaders {
  return [
    'ratelimit-policy',
    `"${by}";q=${max};w=${seconds(windowMs)}`,
    'ratelimit',
    `"${by}";r=${left};t=${seconds(resetMs)}`,
  ];
}

/** Limits `/v1`. Every response reports the remaining budget; a refusal is a problem with `Retry-After`. */
export function takeRestRate(
  rate: RateLimit,
  request: Request,
  address: string | undefined,
  path: string,
): { readonly headers: RawHeaders; readonly refusal?: Reply } {
  const token = bearerToken(request.headers.get('authorization') ?? undefined);
  const verdict = rate.take({ address, token }, path);
  const headers = headersOf(verdict, rate.windowMs);
  if (verdict.ok) return { headers };
  const detail = `more than ${verdict.max} requests in ${seconds(rate.windowMs)} s from this ${verdict.by}`;
  const retry = { 'retry-after': seconds(verdict.resetMs) };
  return {
    headers,
    refusal: problemResponse(new KvError('RATE_LIMITED', { detail }), { instance: path }, retry),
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
