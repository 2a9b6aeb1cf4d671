/**
 * Every reason for which the proxy answers 403. `findDestination` calls the three checks in this order, and each throws a `ProxyRefusal`.
 *
 * 1. `checkPage`: "a page of … may not use this proxy". A browser lets a page of any site send requests to loopback.
 * 2. `checkHost`: "… is not a name of this proxy". A site can point its own name at the proxy, which is called DNS rebinding.
 * 3. `checkRelay`: "… is no service". A proxy that other machines reach must not be an open relay.
 *
 * A connection of plain TCP gets `checkPlainRequest` instead, if it begins like a request.
 *
 * A 403 with any other text comes from the instance, from the other host, or from an earlier proxy.
 */
import { isIP } from 'node:net';
import { SERVICE_HEADER } from '@muster/calls';
import { isLoopback, isWildcard, parseUrl } from '@muster/contract';
import { isGrpc, type ParsedHeaders, ProxyRefusal, type ProxyRequestHead } from './exchange.ts';
import type { ProxyIdentity, ProxyListener } from './listener.ts';
import { parseTarget, type RequestTarget } from './request-target.ts';

/** Without TLS, browsers send `Sec-Fetch-Site` only to these hosts, which they call potentially trustworthy. */
const TRUSTWORTHY_HOST = /^(?:127(?:\.\d+){3}|::1|(?:.+\.)?localhost)$/;
/** A browser sends this origin for a page that it does not name, such as one with `Referrer-Policy: no-referrer`. */
const HIDDEN_ORIGIN = 'null';
const PAGE_REMEDY =
  'Enter the address in the browser yourself, with localhost for this machine. A server that passes on such requests must add X-Forwarded-For';

/** Refuses a request that a browser has sent for a page of a foreign site. */
export function checkPage(
  request: ProxyRequestHead,
  target: RequestTarget,
  listener: ProxyListener,
  proxy: ProxyIdentity,
): void {
  const headers = request.parsedHeaders;
  const page = headers.origin ?? headers.referer;

  if (!mayBeCrossSite(headers, target, listener, proxy)) return;
  if (request.method === 'GET' && isTopLevelNavigation(headers)) return;
  if (isPassedOnByServer(headers)) return;
  if (isOwnPage(page, headers.host)) return;

  const origin = findAllowableOrigin(headers);
  if (origin !== undefined && proxy.origins.has(origin)) return;

  const setting = origin === undefined ? '' : ` ${describeSetting(origin)}`;
  throw forbid(`a page of ${page ?? 'another site'} may not use this proxy.${setting} ${PAGE_REMEDY}`);
}

/** Returns the entry of `--allowed-origins` that lets a request pass. Any page can hide its origin, so that counts only for a visible form. */
function findAllowableOrigin(headers: ParsedHeaders): string | undefined {
  const { origin = HIDDEN_ORIGIN, referer = '' } = headers;
  // A redirect to another host hides `Origin`, but keeps `Referer`.
  const page = origin === HIDDEN_ORIGIN ? referer : origin;
  if (/^https?:/.test(page)) return parseUrl(page)?.origin;

  return isTopLevelNavigation(headers) ? HIDDEN_ORIGIN : undefined;
}

function describeSetting(origin: string): string {
  const condition =
    origin === HIDDEN_ORIGIN
      ? 'The browser has hidden the origin of this form. To accept such forms from any site'
      : 'If you trust that site';
  return `${condition}, start the proxy with --allowed-origins ${origin}, or add '${origin}' to allowedOrigins in muster.yaml.`;
}

/** Refuses a `Host` that a foreign site may own. `isImported` says that the request names its service as other clusters do. */
export function checkHost(
  request: ProxyRequestHead,
  target: RequestTarget,
  listener: ProxyListener,
  proxy: ProxyIdentity,
  isImported: boolean,
): void {
  const { name } = target;

  // A whole URL or a CONNECT names the destination and not the proxy, and no page can send either.
  if (target.form !== 'path') return;
  if (isPrivateName(target)) return;
  if (proxy.hosts.has(name)) return;
  if (isFromReverseProxy(target, listener)) return;
  if (isImported && isFromOtherCluster(request)) return;

  throw forbid(
    `${name} is not a name of this proxy: use its address, NAME.muster or NAME.localhost, or give musterd proxy --allow-host ${name}`,
  );
}

/** Refuses a request for a host that is no service, if other machines can reach the listener. */
export function checkRelay(url: URL, listener: ProxyListener): void {
  if (listener.isLoopback) return;

  throw forbid(`${url.host} is no service, and this proxy relays other hosts only on loopback`);
}

/** Refuses a browser at a service of plain TCP, whatever its page, because the connection's later requests would pass unchecked. */
export function checkPlainRequest(
  request: ProxyRequestHead,
  listener: ProxyListener,
  proxy: ProxyIdentity,
): void {
  const headers = request.parsedHeaders;
  if (isFromBrowser(headers) || headers.origin !== undefined || headers['sec-fetch-site'] !== undefined)
    throw forbid(
      'a browser may not call a service of plain TCP: if it speaks HTTP, register it with the scheme http',
    );

  // A page that calls its own host may have none of those marks.
  if (headers.host) checkHost(request, parseTarget(request), listener, proxy, false);
}

function forbid(detail: string): ProxyRefusal {
  return new ProxyRefusal(403, 'PERMISSION_DENIED', detail);
}

/** Whether a page of another site may have caused the request. The first rule that applies decides. */
function mayBeCrossSite(
  headers: ParsedHeaders,
  target: RequestTarget,
  listener: ProxyListener,
  proxy: ProxyIdentity,
): boolean {
  const site = headers['sec-fetch-site'];

  // These marks count before `Origin`, because under `Referrer-Policy: no-referrer` even a page's own forms have `Origin: null`.
  if (site === 'same-origin') return false;
  if (site === 'same-site' && TRUSTWORTHY_HOST.test(target.name)) return false;
  if (headers.origin !== undefined) return true;

  // A prefetch may have `Sec-Fetch-Site: none` although a page has asked for it.
  if (site === 'none' && headers['sec-purpose']) return true;
  if (site) return site === 'cross-site';

  // Where browsers send no mark, an image's request need not show its page at all.
  return (
    isFromBrowser(headers) && !TRUSTWORTHY_HOST.test(target.name) && namesThisMachine(target, listener, proxy)
  );
}

function isFromBrowser(headers: ParsedHeaders): boolean {
  return headers.referer !== undefined || headers['user-agent']?.startsWith('Mozilla/') === true;
}

/** Whether the host is an address of this machine such as `0.0.0.0`, or an unknown name that has led the client to loopback. */
function namesThisMachine(
  { form, name, port }: RequestTarget,
  listener: ProxyListener,
  proxy: ProxyIdentity,
): boolean {
  if (isLoopback(name) || isWildcard(name)) return true;

  const namesListener = form === 'path' && port === listener.port;
  return namesListener && listener.isLoopback && !proxy.hosts.has(name);
}

/** Whether a whole window loads the URL, as for a link or a form. A frame or a prefetch does not count. */
function isTopLevelNavigation(headers: ParsedHeaders): boolean {
  const isNavigation = headers['sec-fetch-mode'] === 'navigate';
  // The destination is `empty` behind the site's own service worker.
  const isWindow = headers['sec-fetch-dest'] === 'document' || headers['sec-fetch-dest'] === 'empty';
  const isPrefetch = headers['sec-purpose'] !== undefined;
  return isNavigation && isWindow && !isPrefetch;
}

/**
 * A server may pass on the `Origin` of its own users, and then adds one of these headers. A page can add such a header only after a
 * CORS preflight, which lacks the header and is therefore refused.
 */
function isPassedOnByServer(headers: ParsedHeaders): boolean {
  const forwarding =
    headers.via ?? headers.forwarded ?? headers['x-forwarded-for'] ?? headers['x-forwarded-host'];
  return Boolean(forwarding || headers[SERVICE_HEADER]);
}

/** Whether the page comes from this machine, from a service, or from the host that it calls. */
function isOwnPage(page: string | undefined, host: string | undefined): boolean {
  const url = parseUrl(page ?? '');
  if (!url) return false;

  return isLoopback(url.origin) || url.hostname.endsWith('.muster') || url.host === host;
}

/** Whether no site on the internet can own the host: a name under `.muster` or `.localhost`, a name without a dot, or an address. */
function isPrivateName({ name, domain }: RequestTarget): boolean {
  if (domain !== undefined) return true;

  return !name.includes('.') || isIP(name) !== 0 || /\.(?:localhost|muster)$/.test(name);
}

/** A reverse proxy in front of an upstream port keeps its own `Host`. A page's `Host` would have the port of the listener. */
function isFromReverseProxy({ port = 80 }: RequestTarget, listener: ProxyListener): boolean {
  return listener.service !== undefined && port !== listener.port;
}

/** Browsers speak no gRPC over HTTP/2 without TLS. Another cluster's proxy has checked the host already, and no page can send `Via`. */
function isFromOtherCluster(request: ProxyRequestHead): boolean {
  return isGrpc(request) || request.parsedHeaders.via?.includes(' muster-') === true;
}
