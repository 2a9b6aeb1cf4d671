/**
 * CORS headers for the pages that `OriginPolicy` has admitted. etcd's paths get etcd's three headers; other paths also
 * list the response headers that scripts may read.
 */
import { type ReplyHeaders, setHeaders, varyBy } from './reply.ts';

/** Alternating names and values, as Node's `writeHead` takes them. */
export type RawHeaders = readonly string[];

const METHODS = 'POST, GET, OPTIONS, PUT, DELETE';
const HEADERS = 'accept, content-type, authorization';
const NONE: RawHeaders = [];

const allowOrigin = (origin: string): RawHeaders => [
  'Access-Control-Allow-Headers',
  HEADERS,
  'Access-Control-Allow-Methods',
  METHODS,
  'Access-Control-Allow-Origin',
  origin,
];
const FOR_EVERYONE = allowOrigin('*');

/** Returns the CORS headers for a request's `Origin`. With `everyone`, all responses get them. */
export function getEtcdCors(origin: string | undefined, everyone: boolean): RawHeaders {
  if (everyone) return FOR_EVERYONE;
  return origin === undefined ? NONE : [...allowOrigin(origin), 'Vary', 'Origin'];
}

/** Keeps pages of other origins from embedding the response as an image or in a frame. */
export const NOT_EMBEDDED: RawHeaders = [
  'cross-origin-resource-policy',
  'same-origin',
  'x-frame-options',
  'SAMEORIGIN',
];

/** Response headers of `/v1` that scripts in a browser may read. */
const EXPOSED_HEADERS = [
  'ETag',
  'Link',
  'Location',
  'Muster-Config-Format',
  'Muster-Config-Version',
  'Muster-Offer',
  'Muster-Trial',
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
].join(', ');

const REST_METHODS = 'GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS';
const PREFLIGHT_SECONDS = 600;

/** Answers a preflight request. An admitted page may send any header, because tracing libraries add their own. */
export function preflightHeaders(asked: Headers): RawHeaders {
  const headers = asked.get('access-control-request-headers');
  return [
    ...(headers === null ? [] : ['access-control-allow-headers', headers]),
    // Chromium before 142 asks for this when a public page calls localhost or the local network.
    ...(asked.has('access-control-request-private-network')
      ? ['access-control-allow-private-network', 'true']
      : []),
  ];
}

/** Adds CORS headers to the reply to a request for one of Muster's own paths. */
export function addRestCors(headers: ReplyHeaders, request: Request, everyone: boolean): void {
  const origin = everyone ? '*' : request.headers.get('origin');
  if (!everyone) varyBy(headers, 'Origin');
  if (origin === null) return;
  headers.set('access-control-allow-origin', origin);
  if (request.method === 'OPTIONS') {
    setHeaders(headers, preflightHeaders(request.headers));
    headers.set('access-control-allow-methods', REST_METHODS);
    headers.set('access-control-max-age', String(PREFLIGHT_SECONDS));
  } else {
    headers.set('access-control-expose-headers', EXPOSED_HEADERS);
  }
}
