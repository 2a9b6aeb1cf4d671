/**
 * CORS headers for the pages that `PageGuard` has admitted. etcd's paths get etcd's three headers; other paths also
 * list the response headers that scripts may read.
 */
import type { MiddlewareHandler } from 'hono';

/** Alternating names and values, as Node's `writeHead` takes them. */
export type RawHeaders = readonly string[];

const METHODS = 'POST, GET, OPTIONS, PUT, DELETE';
const HEADERS = 'accept, content-type, authorization';
const NONE: RawHeaders = [];

/** Returns a function from a request's `Origin` to CORS headers. With `everyone`, all responses get them. */
export function etcdCors(everyone: boolean): (origin: string | undefined) => RawHeaders {
  const headersFor = (origin: string): RawHeaders => [
    'Access-Control-Allow-Headers',
    HEADERS,
    'Access-Control-Allow-Methods',
    METHODS,
    'Access-Control-Allow-Origin',
    origin,
  ];
  const forEveryone = headersFor('*');
  if (everyone) return () => forEveryone;
  return (origin) => (origin === undefined ? NONE : [...headersFor(origin), 'Vary', 'Origin']);
}

/** Keeps pages of other origins from embedding the response as an image or in a frame. */
export const NOT_EMBEDDED: RawHeaders = [
  'Cross-Origin-Resource-Policy',
  'same-origin',
  'X-Frame-Options',
  'SAMEORIGIN',
];

/** Response headers of `/v1` that scripts in a browser may read. */
const EXPOSED_HEADERS: readonly string[] = [
  'ETag',
  'Link',
  'Location',
  'Preference-Applied',
  'RateLimit',
  'RateLimit-Policy',
  'Retry-After',
  'X-Store-Cursor',
  'X-Store-Revision',
  'X-Store-Epoch',
  'X-Mod-Revision',
  'X-Create-Revision',
  'X-Key-Version',
  'X-Lease-Id',
  'X-Request-Id',
  'traceparent',
];

const REST_METHODS = 'GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS';
const PREFLIGHT_SECONDS = 600;

/** Answers a preflight request. An admitted page may send any header, because tracing libraries add their own. */
export function preflightHeaders(asked: Headers): RawHeaders {
  const headers = asked.get('access-control-request-headers');
  return [
    ...(headers === null ? [] : ['Access-Control-Allow-Headers', headers]),
    // Chromium before 142 asks for this when a public page calls localhost or the local network.
    ...(asked.has('access-control-request-private-network')
      ? ['Access-Control-Allow-Private-Network', 'true']
      : []),
  ];
}

/** CORS for Muster's own paths. */
export function restCors(everyone: boolean): MiddlewareHandler {
  return async function restCors(c, next) {
    const origin = everyone ? '*' : c.req.header('origin');
    const isPreflight = c.req.method === 'OPTIONS';
    if (isPreflight) c.res = new Response(null, { status: 204 });
    else await next();
    const { headers } = c.res;
    if (!everyone) headers.append('Vary', 'Origin');
    if (origin === undefined) return;
    headers.set('Access-Control-Allow-Origin', origin);
    if (isPreflight) {
      const asked = preflightHeaders(c.req.raw.headers);
      for (let i = 0; i < asked.length; i += 2) headers.set(asked[i] as string, asked[i + 1] as string);
      headers.set('Access-Control-Allow-Methods', REST_METHODS);
      headers.set('Access-Control-Max-Age', String(PREFLIGHT_SECONDS));
    } else {
      headers.set('Access-Control-Expose-Headers', EXPOSED_HEADERS.join(', '));
    }
  };
}
