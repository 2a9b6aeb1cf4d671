/**
 * Recognizes DNS rebinding, in which a site points its own name at a server, so that its page passes for one of the server's.
 * That takes a browser, a page without TLS, and a name that a foreign site can own.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';

/** These domains are not on the internet. Kubernetes' names end in `svc` or `local`. */
const PRIVATE_DOMAIN = /\.(?:localhost|local|localdomain|internal|home\.arpa|home|corp|lan|svc|muster)$/;

/** Whether no site on the internet can own the name, which is in lower case and has no port. */
export function isPrivateName(name: string): boolean {
  return !name.includes('.') || isIP(name) !== 0 || PRIVATE_DOMAIN.test(name);
}

/**
 * Whether a page that was loaded without TLS may have sent the request. A page can add most headers to a request for its
 * own host, also `X-Forwarded-Proto` and in some browsers `User-Agent`, so only those that it cannot set may clear it.
 */
export function mayBePlainPage(headers: IncomingHttpHeaders): boolean {
  return mayBeBrowser(headers) && !isFromSecurePage(headers);
}

function mayBeBrowser(headers: IncomingHttpHeaders): boolean {
  const { origin, 'user-agent': agent = '', 'accept-language': language } = headers;
  if (origin !== undefined || (agent.startsWith('Mozilla/') && !agent.includes('PowerShell/'))) return true;
  // A page can change this header, but not remove it.
  return language !== undefined && !isServerFetch(headers);
}

/** The `fetch` of Node and Deno asks for a language too. Without TLS, a browser sends no `Sec-Fetch-Mode` and accepts no Brotli. */
function isServerFetch(headers: IncomingHttpHeaders): boolean {
  return headers['sec-fetch-mode'] !== undefined || /^gzip, ?br$/.test(String(headers['accept-encoding']));
}

/** Whether a proxy has ended the browser's TLS. */
function isFromSecurePage(headers: IncomingHttpHeaders): boolean {
  // Browsers send this only over TLS and to loopback, and not for WebSockets.
  if (headers['sec-fetch-site'] !== undefined) return true;
  // A page with TLS may open no socket without, and would need a preflight to add a header to a request without.
  const cannotBePlain = (headers.upgrade ?? headers['x-forwarded-proto']) !== undefined;
  return cannotBePlain && headers.origin?.startsWith('https:') === true;
}
