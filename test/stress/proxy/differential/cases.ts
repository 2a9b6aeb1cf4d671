/** The requests of the differential test, and the responses that they ask for. */
import type { Prng } from '@muster/base';
import { SERVERS, type ServerName } from '../../../interop/proxy/differential/servers.ts';

export type Fields = readonly (readonly [string, string])[];

type Plan = {
  /**
   * `whole` responds after the request's body, and `early` before it. `silent` awaits a cancellation before the response's head,
   * and `stream` after it. `break` fails within the response's body, `late` misses its deadline, and `upgrade` echoes a WebSocket.
   */
  readonly mode: 'whole' | 'early' | 'silent' | 'stream' | 'break' | 'late' | 'upgrade';
  /** A status of HTTP, or of gRPC. */
  readonly status: number;
  readonly reason?: string | undefined;
  readonly hints: boolean;
  readonly headers: Fields;
  /** The bytes of the body. A response of gRPC without any has only trailers. */
  readonly size: number;
  readonly hasLength: boolean;
  readonly trailers: Fields;
};

export type Case = {
  /** The reference lists the whole case under this name. The proxy is then given little time for what it is known not to pass on. */
  readonly listedAs?: string;
  readonly method: string;
  readonly target: string;
  readonly headers: Fields;
  readonly size: number;
  readonly hasLength: boolean;
  readonly trailers: Fields;
  /** The client sends its body only after this: 100 Continue, the arrival of the head at the server, or the response. */
  readonly awaits?: 'continue' | 'arrival' | 'response' | undefined;
  /** Whether the request has neither `Content-Length` nor `Transfer-Encoding`, like that of `curl -X POST`. */
  readonly isUnframed?: boolean;
  readonly halfCloses?: boolean;
  readonly pings?: boolean;
  /** The code with which a client of HTTP/2 cancels. */
  readonly rstCode?: number;
  /** Whether the server closes its idle connections before the request. */
  readonly followsClose?: boolean;
  readonly plan: Plan;
};
type Variant = Partial<Omit<Case, 'plan'>> & { readonly plan?: Partial<Plan> };

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'PROPFIND'];
const SEGMENTS = ['a', '', '.', '..', '%2F', '%c3%A9', 'a;b=1', '@x:y', '~+', '{a}|b'];
const QUERIES = ['', '?', '?a=1&a=2', '?a[]=%20+"', '?to=http://a/../b?c'];
const NAMES = ['X-One', 'x-one', 'x-TWO', 'x_three', 'Accept', 'Cache-Control', 'X-Forwarded-For'];
const VALUES = ['1', '', 'a, b', 'a  b', '"q"; r=0.5', 'v'.repeat(700)];
const SIZES = [0, 1, 700, 4097, 65_536, 65_537, 300_000];

const repeat = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const field = (name: string, value: string): Fields => [[name, value]];

function complete(server: ServerName, variant: Variant): Case {
  const isGrpc = SERVERS[server].scheme === 'grpc';
  const message = { headers: [], size: 5, hasLength: false, trailers: [] };
  const plan: Plan = { ...message, mode: 'whole', status: isGrpc ? 0 : 200, hints: false, ...variant.plan };
  const own = isGrpc ? [...field('content-type', 'application/grpc'), ...field('te', 'trailers')] : [];
  return {
    ...message,
    method: 'POST',
    target: '/Shop/Chat',
    ...variant,
    headers: [...own, ...(variant.headers ?? [])],
    plan,
  };
}

export function generateCase(server: ServerName, prng: Prng): Case {
  const isGrpc = SERVERS[server].scheme === 'grpc';
  const values = isGrpc ? VALUES : [...VALUES, 'caf\xe9', 'a\tb'];
  const pickFields = (names: readonly string[]): Fields =>
    repeat(prng.int(0, 4), () => [prng.pick(names), prng.pick(values)]);
  const pickMessage = (names: readonly string[]) => {
    const hasLength = !isGrpc && prng.chance(0.5);
    return {
      headers: pickFields(names),
      size: prng.pick(SIZES),
      hasLength,
      trailers: hasLength ? [] : pickFields(['X-Sum', 'x-count']),
    };
  };
  const [request, response] = [pickMessage(NAMES), pickMessage([...NAMES, 'Set-Cookie'])];
  if (isGrpc)
    return complete(server, {
      ...request,
      trailers: [],
      plan: { ...response, status: prng.pick([0, 0, 3, 5, 8, 14]) },
    });
  const method = prng.pick(METHODS);
  const status = prng.pick([200, 200, 201, 204, 206, 302, 304, 401, 404, 429, 500, 503, 599]);
  const isEmpty = status === 204 || status === 304 || method === 'HEAD';
  const announced = request.trailers.length > 0 && prng.chance(0.5) ? field('Trailer', 'X-Sum, x-count') : [];
  return complete(server, {
    ...request,
    method,
    target: `/${repeat(prng.int(0, 3), () => prng.pick(SEGMENTS)).join('/')}${prng.pick(QUERIES)}`,
    headers: [...request.headers, ...announced],
    awaits: request.size > 0 && prng.chance(0.2) ? 'continue' : undefined,
    plan: {
      ...response,
      ...(isEmpty && { size: 0, trailers: [] }),
      status,
      reason: prng.pick([undefined, 'Quite so']),
      hints: prng.chance(0.3),
    },
  });
}

const BODILESS = { method: 'GET', size: 0, hasLength: true };
const LARGE = { size: 2 ** 20, hasLength: true };
const HANDSHAKE: Fields = Object.entries({
  Connection: 'Upgrade',
  Upgrade: 'websocket',
  'Sec-WebSocket-Version': '13',
  'Sec-WebSocket-Key': Buffer.alloc(16).toString('base64'),
});

const FOR_ALL: readonly Variant[] = [
  { plan: { size: 0 } },
  { followsClose: true },
  { awaits: 'arrival' },
  { plan: { mode: 'silent' } },
  { plan: { mode: 'stream' } },
];
const FOR_HTTP: readonly Variant[] = [
  BODILESS,
  { hasLength: true, followsClose: true },
  { hasLength: true, awaits: 'continue', headers: field('Content-Disposition', 'inline; filename="\xe9"') },
  { ...LARGE, awaits: 'continue', plan: { mode: 'early', status: 401 } },
  { ...LARGE, awaits: 'response', plan: { mode: 'early', status: 413 } },
  { trailers: field('X-Sum', '7'), plan: { hints: true } },
  { plan: { mode: 'break' } },
  { ...BODILESS, plan: { mode: 'silent' } },
];
const FOR_HTTP1: readonly Variant[] = [
  ...FOR_HTTP,
  { ...BODILESS, headers: HANDSHAKE, plan: { mode: 'upgrade' } },
  { ...BODILESS, method: 'DELETE' },
  { headers: Object.entries({ 'Keep-Alive': '5', 'Proxy-Authorization': 'a', 'Proxy-Connection': 'a' }) },
];
const FOR_HTTP2: readonly Variant[] = [{ pings: true }, { rstCode: 11, plan: { mode: 'stream' } }];
const FOR_GRPC: readonly Variant[] = [
  ...FOR_HTTP2,
  { headers: field('trace-bin', 'AP8') },
  { awaits: 'response', plan: { mode: 'early', status: 7, size: 0 } },
  { headers: field('grpc-timeout', '100m'), plan: { mode: 'late' } },
];
const FOR_GO: readonly Variant[] = [
  { method: 'BAN' },
  { ...BODILESS, method: 'OPTIONS', target: '*' },
  { headers: repeat(200, (i) => [`x-${i}`, '1']) },
  { ...BODILESS, plan: { headers: repeat(10, (i) => ['Set-Cookie', `${i}=${'v'.repeat(3000)}`]) } },
];
const VARIANTS: Readonly<Record<ServerName, readonly Variant[]>> = {
  express: [
    ...FOR_HTTP1,
    { ...BODILESS, method: 'POST', isUnframed: true },
    { plan: { reason: 'Tr\xe8s bien' } },
    { trailers: field('baggage', 'a=1') },
    { listedAs: 'head before a small upload', hasLength: true, awaits: 'arrival' },
    { listedAs: 'head before a body of known length', plan: { mode: 'stream', hasLength: true } },
    { listedAs: 'upload after the response', awaits: 'response', plan: { mode: 'early', status: 202 } },
  ],
  fastapi: [...FOR_HTTP1, { method: 'HEAD' }, { method: 'BAN', hasLength: true }],
  go: [
    ...FOR_HTTP1,
    ...FOR_GO,
    { ...BODILESS, target: '/?q=caf\xc3\xa9' },
    { ...BODILESS, target: '/\xc3\xa9', headers: HANDSHAKE, plan: { mode: 'upgrade' } },
    { ...LARGE, method: 'VERSION-CONTROL' },
    {
      headers: Object.entries({
        Connection: 'Upgrade, HTTP2-Settings',
        Upgrade: 'h2c',
        'HTTP2-Settings': '',
      }),
    },
    { ...BODILESS, halfCloses: true, headers: field('Connection', 'close') },
    { ...BODILESS, listedAs: 'half-close with keep-alive', halfCloses: true, plan: { mode: 'silent' } },
  ],
  'go-h2c': [
    ...FOR_HTTP,
    ...FOR_HTTP2,
    ...FOR_GO,
    { plan: { headers: repeat(2, () => ['x-content-type-options', 'nosniff']) } },
  ],
  'grpc-js': FOR_GRPC,
  'grpc-go': [...FOR_GRPC, { headers: repeat(200, (i) => [`x-${i}`, '1']) }],
};

/** Returns the cases that run with every seed. Between them, the servers' cases show each difference that the reference lists. */
export const listFixedCases = (server: ServerName): Case[] =>
  [...FOR_ALL, ...VARIANTS[server]].map((variant) => complete(server, variant));
