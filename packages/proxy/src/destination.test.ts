/** Where each kind of request goes, or why it is refused. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type Destination, findDestination } from './destination.ts';
import { type ParsedHeaders, ProxyRefusal, splitHeaders } from './exchange.ts';
import type { ProxyIdentity, ProxyListener } from './listener.ts';
import { parseTarget } from './request-target.ts';

const PROXY: ProxyIdentity = {
  namespace: 'default',
  hosts: new Set(['edge.example']),
  origins: new Set(),
  pseudonym: 'muster-self',
  hasPort: (port) => port === 7878 || port === 7901,
};
const LOOPBACK: ProxyListener = { port: 7878, isLoopback: true, allowsLanes: true };
const PUBLIC: ProxyListener = { port: 7878, isLoopback: false, allowsLanes: false };
const UPSTREAM: ProxyListener = { ...LOOPBACK, port: 7901, service: 'orders' };

/** By default, a request is `GET /` over HTTP/1.1 with the host `orders.localhost:7878`, and arrives at `LOOPBACK`. */
type Request = ParsedHeaders & { line?: string; isHttp2?: boolean; at?: ProxyListener; allowed?: string };
/** A pattern stands for a refusal, as its status and its text. */
type Row = [name: string, request: Request, expected: Destination | RegExp];

const toService = (service: string, lane?: string): Destination => ({ kind: 'service', service, lane });
const toHost = (url: string): Destination => ({ kind: 'other-host', url: new URL(url) });
const ORDERS = toService('orders');
const LOCAL_ORDERS = toService('orders.local.cluster');
const LIST: Destination = { kind: 'service-list' };
const FOREIGN_PAGE = /^403 a page of .* may not use this proxy/;
const FOREIGN_HOST = /^403 other.example is not a name of this proxy/;
const NO_RELAY = /^403 .* is no service/;

const GRPC = { isHttp2: true, 'content-type': 'application/grpc' };
const IMPORTED = { 'muster-service': 'default/orders@a' };
const BROWSER = { 'user-agent': 'Mozilla/5.0' };
const FOREIGN = { origin: 'https://other.example' };
const CROSS_SITE = { 'sec-fetch-site': 'cross-site' };
const SAME_SITE = { 'sec-fetch-site': 'same-site', origin: 'null' };
const LINK = { ...CROSS_SITE, 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'document' };
const FORM = { ...LINK, line: 'POST /', origin: 'null' };
const ALLOWED = { allowed: FOREIGN.origin };

const TABLES: Record<string, Row[]> = {
  'names of services': [
    ['a host under .localhost', {}, ORDERS],
    ['a host under .muster, in any spelling', { host: 'Orders.Muster.:81' }, ORDERS],
    ['a whole URL, which wins over Host', { line: 'GET http://cart.muster/' }, toService('cart')],
    ["a whole URL with the proxy's port", { line: 'GET http://orders.localhost:7878/' }, ORDERS],
    ['a tunnel', { line: 'CONNECT cart.muster:80' }, toService('cart')],
    ['dots before .muster', { host: 'orders.eu.cluster.muster' }, toService('orders.eu.cluster')],
    ['dots before .localhost', { host: 'a.b.localhost' }, { kind: 'dotted-name', labels: 'a.b' }],
    ['an impossible name', { host: '-a.muster' }, /^400 -a is not the name of a service/],
    ['a malformed host', { host: 'a b' }, /^400 expected a host/],
    ['a tunnel over HTTP/2', { line: 'CONNECT orders.muster:80', isHttp2: true }, /^405/],
  ],
  'upstream ports and tunnels': [
    ["another service's host", { at: UPSTREAM, host: 'cart.muster' }, ORDERS],
    ["another service's header", { at: UPSTREAM, host: 'localhost', 'muster-service': 'a/b@c' }, ORDERS],
    ["another host's URL", { at: UPSTREAM, line: 'GET http://other.example/' }, ORDERS],
    ['a tunnel', { at: UPSTREAM, line: 'CONNECT orders.muster:80' }, /^405/],
    ["a tunnel's lane", { at: { ...UPSTREAM, lane: 'alice' } }, toService('orders', 'alice')],
    ['a lane where none is allowed', { at: { ...UPSTREAM, lane: 'alice', allowsLanes: false } }, ORDERS],
  ],
  'callers in other clusters': [
    ['the header', { ...IMPORTED, host: '10.0.0.1:7878' }, LOCAL_ORDERS],
    ['a host, which wins over the header', { ...IMPORTED, host: 'cart.muster' }, toService('cart')],
    [
      'a host that the header repeats',
      { host: 'a.muster', 'muster-service': 'default/orders@a;host=a.muster' },
      LOCAL_ORDERS,
    ],
    ['the authority of xDS', { ...GRPC, host: 'orders' }, LOCAL_ORDERS],
    ['another namespace', { host: 'edge', 'muster-service': 'shop/orders@a' }, /^503 .* --namespace shop/],
  ],
  'other hosts': [
    ['a whole URL', { line: 'GET HTTPS://other.example/a' }, toHost('https://other.example')],
    ['a copied header', { ...IMPORTED, line: 'GET http://a.example/' }, toHost('http://a.example')],
    ['a tunnel', { line: 'CONNECT other.example:443' }, toHost('http://other.example:443')],
    ['another local port', { line: 'GET http://a.localhost:3000/' }, toHost('http://a.localhost:3000')],
    ['an impossible port', { line: 'CONNECT other.example:99999' }, /^400 expected a host/],
    ['a tunnel to the proxy', { line: 'CONNECT 127.0.0.1:7901' }, /^508/],
    ['a whole URL beyond loopback', { at: PUBLIC, line: 'GET http://other.example/' }, NO_RELAY],
    ['a tunnel beyond loopback', { at: PUBLIC, line: 'CONNECT other.example:443' }, NO_RELAY],
  ],
  "the proxy's own address": [
    ['the root', { host: '[::1]:7878' }, LIST],
    ['another path', { host: 'localhost:7878', line: 'GET /a' }, /^404 .*orders.localhost:7878/],
    ['another method', { host: 'localhost', line: 'POST /' }, /^404/],
    ['a request that has come back', { host: 'localhost', via: '1.1 muster-self (a)' }, /^508/],
  ],
  'web pages': [
    ['a foreign origin', FOREIGN, FOREIGN_PAGE],
    ['a hidden origin', { origin: 'null' }, FOREIGN_PAGE],
    [
      'a hidden origin that is marked as the same',
      { origin: 'null', 'sec-fetch-site': 'same-origin' },
      ORDERS,
    ],
    ['the same site under .localhost', SAME_SITE, ORDERS],
    ['the same site elsewhere', { ...SAME_SITE, host: 'edge.example' }, FOREIGN_PAGE],
    ['a page on loopback', { origin: 'http://localhost:5173' }, ORDERS],
    ['a page of a service', { origin: 'http://cart.muster' }, ORDERS],
    ['a page of the called host', { origin: 'http://edge.example', host: 'edge.example' }, LIST],
    ['an image of an unknown page', CROSS_SITE, FOREIGN_PAGE],
    ['an image of a local page', { ...CROSS_SITE, referer: 'http://127.0.0.1:5173/' }, ORDERS],
    ['a link', LINK, ORDERS],
    ['a form', { ...LINK, line: 'POST /' }, FOREIGN_PAGE],
    ['a frame', { ...LINK, 'sec-fetch-dest': 'iframe' }, FOREIGN_PAGE],
    ['a prefetch', { ...LINK, 'sec-fetch-site': 'none', 'sec-purpose': 'prefetch' }, FOREIGN_PAGE],
    ['a server that passes an origin on', { ...FOREIGN, 'x-forwarded-for': '10.0.0.1' }, ORDERS],
    ['an SDK that passes an origin on', { ...FOREIGN, ...IMPORTED }, ORDERS],
    ['an unmarked browser under .localhost', BROWSER, ORDERS],
    ["an unmarked browser at the machine's name", { ...BROWSER, host: 'laptop:7878' }, FOREIGN_PAGE],
    ['an unmarked browser at an allowed name', { ...BROWSER, host: 'edge.example:7878' }, LIST],
    ['an unmarked browser beyond loopback', { ...BROWSER, at: PUBLIC, host: 'laptop:7878' }, LIST],
    ["a program at the machine's name", { host: 'laptop:7878' }, LIST],
  ],
  'allowed origins': [
    ['a refusal names the setting', FOREIGN, /--allowed-origins https:\/\/other.example, .* allowedOrigins/],
    ['a form', { ...FORM, ...FOREIGN, ...ALLOWED }, ORDERS],
    ['a redirected form', { ...FORM, ...ALLOWED, referer: 'https://other.example/saml' }, ORDERS],
    ['another scheme', { ...ALLOWED, origin: 'http://other.example' }, FOREIGN_PAGE],
    ['another port', { ...ALLOWED, origin: 'https://other.example:8443' }, FOREIGN_PAGE],
    ['a foreign host', { ...FOREIGN, ...ALLOWED, host: 'other.example:7878' }, FOREIGN_HOST],
    ['a form with a hidden origin', { ...FORM, ...ALLOWED }, /^403 .* --allowed-origins null/],
    ['such a form under null', { ...FORM, allowed: 'null' }, ORDERS],
    ['a frame under null', { ...FORM, allowed: 'null', 'sec-fetch-dest': 'iframe' }, FOREIGN_PAGE],
    ['a script under null', { ...CROSS_SITE, origin: 'null', allowed: 'null' }, FOREIGN_PAGE],
  ],
  'names of the proxy': [
    ['a foreign name', { host: 'other.example:7878' }, FOREIGN_HOST],
    ['a foreign name with another port', { host: 'other.example' }, FOREIGN_HOST],
    ['a foreign name and a foreign page', { ...FOREIGN, host: 'other.example:7878' }, FOREIGN_PAGE],
    ['an allowed name', { host: 'Edge.Example:7878' }, LIST],
    ['a foreign name of an upstream port', { at: UPSTREAM, host: 'other.example:7901' }, FOREIGN_HOST],
    ["a reverse proxy's name at an upstream port", { at: UPSTREAM, host: 'other.example' }, ORDERS],
    ['a foreign name with the header', { ...IMPORTED, host: 'other.example' }, FOREIGN_HOST],
    ["another cluster's gRPC", { ...IMPORTED, ...GRPC, host: 'other.example' }, LOCAL_ORDERS],
    ["another cluster's proxy", { ...IMPORTED, host: 'other.example', via: '1.1 muster-eu' }, LOCAL_ORDERS],
  ],
};

function decide({
  line = 'GET /',
  isHttp2 = false,
  at = LOOPBACK,
  allowed,
  ...headers
}: Request): Destination | string {
  const [method = '', target = ''] = line.split(' ');
  const head = splitHeaders(Object.entries({ host: 'orders.localhost:7878', ...headers }).flat());
  const request = { ...head, method, target, isHttp2 };

  try {
    return findDestination(request, parseTarget(request), at, {
      ...PROXY,
      origins: new Set(allowed?.split(',')),
    });
  } catch (error) {
    if (error instanceof ProxyRefusal) return `${error.status} ${error.message}`;
    throw error;
  }
}

for (const [title, rows] of Object.entries(TABLES)) {
  describe(title, () => {
    for (const [name, request, expected] of rows) {
      test(name, () => {
        const decision = decide(request);
        if (expected instanceof RegExp) assert.match(decision as string, expected);
        else assert.deepEqual(decision, expected);
      });
    }
  });
}
