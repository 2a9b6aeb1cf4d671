import type { Prng } from '@muster/base';
import type { MiddlewareHandler } from 'hono';

/** A client's id is accepted only if it is short and safe to log. */
const ACCEPTABLE = /^[\w.:-]{1,64}$/;

/** Sets `requestId` and the response's `X-Request-Id` to the client's id if that is acceptable, or to a new one. */
export function requestId(prng: Prng): MiddlewareHandler {
  return async function requestId(c, next) {
    const given = c.req.header('x-request-id');
    const id =
      given !== undefined && ACCEPTABLE.test(given) ? given : prng.uint64().toString(16).padStart(16, '0');
    c.set('requestId', id);
    await next();
    c.res.headers.set('X-Request-Id', id);
  };
}
