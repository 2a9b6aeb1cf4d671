/**
 * Decides which web pages may use the server. A browser lets any page send requests and open WebSockets to any host,
 * including localhost; it only hides some responses. So the server must check the origin before it acts. Clients other
 * than browsers send no origin and pass.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isIP, type Socket } from 'node:net';
import type { RefusalReason, Refusals } from '@muster/admission';
import { isLoopbackHost } from '@muster/base';
import { parseUrl } from '@muster/contract';
import { firstValue, isEncrypted } from './node-bindings.ts';
import { isPrivateName, mayBePlainPage } from './rebinding.ts';

export type OriginRules = {
  /** Allowed origins, as `scheme://host:port` in the browsers' spelling. `*` allows all. */
  readonly origins: readonly string[];
  /** Host names allowed without TLS. `*` allows all. With an empty list, only what may be DNS rebinding is refused. */
  readonly hosts: readonly string[];
  /** The server listens on loopback only: local pages are allowed, and unlisted hosts count as DNS rebinding. */
  readonly loopbackOnly: boolean;
  /** The members' client URLs. A page served by one member may call the others. */
  readonly memberUrls: () => readonly string[];
  /** Whether a client without credentials is refused now, so that a page gains nothing by DNS rebinding. */
  readonly requiresLogin: () => boolean;
};

type OriginRefusal = {
  readonly status: 403 | 421;
  readonly reason: Extract<RefusalReason, 'origin' | 'host'>;
  /** A one-line explanation that names the flag to change. */
  readonly text: string;
};

/** The values of `Sec-Fetch-Dest` for which the response is shown inside the requesting page. */
const FRAMES = new Set(['iframe', 'frame', 'embed', 'object']);
/** An error message quotes at most this many characters of a header. */
const QUOTED_MAX = 255;
const REBINDING_REMEDY =
  'a foreign site may own that name. If it is yours, add the origin of this page to --cors, or all your names to --host-whitelist';

const DEFAULT_RULES: OriginRules = {
  origins: [],
  hosts: [],
  loopbackOnly: false,
  memberUrls: () => [],
  requiresLogin: () => false,
};

export class OriginPolicy {
  /** Whether all origins are allowed. */
  readonly everyone: boolean;
  readonly #rules: OriginRules;
  readonly #origins: ReadonlySet<string>;
  readonly #hosts: ReadonlySet<string>;
  readonly #everyHost: boolean;
  readonly #refusals: Refusals | undefined;
  /** Caches the last accepted host, since most servers are reached under one name. */
  #knownHost: string | undefined;

  /** By default only the server's own pages are allowed. */
  constructor(given: Partial<OriginRules> = {}, refusals?: Refusals) {
    const rules = { ...DEFAULT_RULES, ...given };
    this.#rules = rules;
    this.#refusals = refusals;
    this.everyone = rules.origins.includes('*');
    this.#origins = new Set(rules.origins);
    this.#hosts = new Set(rules.hosts.map((host) => parseHostName(host.toLowerCase())));
    this.#everyHost = rules.hosts.includes('*');
  }

  /**
   * Returns the policy for an adapter's port, which may be on loopback when this one is not, or the reverse. It may serve
   * clients without credentials although users are on.
   */
  forPort(urls: readonly string[]): OriginPolicy {
    const own = { loopbackOnly: listensOnLoopback(urls), requiresLogin: () => false };
    return new OriginPolicy({ ...this.#rules, ...own }, this.#refusals);
  }

  /** Returns `undefined` if the request is allowed. */
  check(headers: IncomingHttpHeaders, socket: Socket | undefined): OriginRefusal | undefined {
    return this.#checkHost(headers, socket) ?? this.#checkOrigin(headers, socket);
  }

  /**
   * Whether a page that embeds the response is known to be allowed. Without TLS only the referrer tells, and a page can
   * omit it. If this is false, the response should carry `NOT_EMBEDDED`, which browsers enforce.
   */
  isEmbedderKnown(headers: IncomingHttpHeaders, socket: Socket | undefined): boolean {
    if (this.everyone || (headers.origin ?? headers['sec-fetch-site']) !== undefined) return true;
    const page = originUrl(headers.referer ?? '');
    return page !== undefined && this.#isOriginKnown(page, headers, socket);
  }

  /**
   * Checks a read of the store that `check` has passed. A page can time a response that it cannot see, so a browser's
   * request that may come from a foreign page is allowed only as a link, and only if it waits for no change.
   */
  checkRead(
    headers: IncomingHttpHeaders,
    socket: Socket | undefined,
    path: string,
    query: string,
  ): OriginRefusal | undefined {
    if (!this.mayBeForeign(headers, socket)) return undefined;
    // A page cannot add this header to a request, and browsers add it to navigations only.
    const isNavigation =
      headers['sec-fetch-site'] !== undefined || headers['upgrade-insecure-requests'] !== undefined;
    if (isNavigation && path !== '/v1/watch' && !new URLSearchParams(query).has('wait')) return undefined;
    const text =
      'this request of a browser does not come from a page that is known to be allowed; expected an Origin or a Referer ' +
      "of this server or one listed in --cors, or --cors='*' for every page. Other programs, such as curl, need neither\n";
    return { status: 403, reason: 'origin', text };
  }

  /** Whether a request that `check` has passed is a browser's, and may have been caused by a page that is not allowed. */
  mayBeForeign(headers: IncomingHttpHeaders, socket: Socket | undefined): boolean {
    if (this.everyone || headers.origin !== undefined) return false;
    const site = headers['sec-fetch-site'];
    if (site === undefined ? !isBrowser(headers) : site === 'same-origin' || isTyped(headers)) return false;
    const page = originUrl(headers.referer ?? '');
    return page === undefined || !this.#isOriginKnown(page, headers, socket);
  }

  /**
   * Whether a program, a person or a page of this cluster has caused a request over TLS. A browser shows its certificate for
   * any page, so no other page may use that, whatever `--cors` allows.
   */
  mayUseCertificate(headers: IncomingHttpHeaders): boolean {
    const { origin, 'sec-fetch-site': site } = headers;
    if (origin === undefined)
      return site === undefined ? !isBrowser(headers) : site === 'same-origin' || isTyped(headers);
    if (origin === `https://${headers.host ?? firstValue(headers[':authority'])}`) return true;
    return origin.startsWith('https:') && this.#members().some((member) => member.origin === origin);
  }

  /** Counts and logs a refusal that is about to be sent. */
  report({ reason, text }: OriginRefusal, { origin, host }: IncomingHttpHeaders, socket?: Socket): void {
    this.#refusals?.add(reason, text.trim(), { origin, host, address: socket?.remoteAddress });
  }

  #checkHost(headers: IncomingHttpHeaders, socket: Socket | undefined): OriginRefusal | undefined {
    const { host } = headers;
    if (this.#everyHost || (host !== undefined && host === this.#knownHost)) return undefined;
    // Over TLS the certificate already rules out DNS rebinding.
    if (isEncrypted(socket)) return undefined;
    const { loopbackOnly } = this.#rules;
    const refusesPrograms =
      this.#hosts.size > 0 || (loopbackOnly && mayBePage(socket) && !isUpstream(headers));
    if (!refusesPrograms) return this.#mayBeRebound(headers) ? refuseHost(host, REBINDING_REMEDY) : undefined;
    if (!this.#isHostKnown(host)) {
      const expected = loopbackOnly ? 'an address, localhost or a name' : 'a name';
      return refuseHost(host, `expected ${expected} listed in --host-whitelist`);
    }
    this.#knownHost = host;
    return undefined;
  }

  /** The operator vouches for the names of the members, and for those of the pages that may call anyway. */
  #mayBeRebound(headers: IncomingHttpHeaders): boolean {
    if (this.everyone || !mayBePlainPage(headers) || this.#rules.requiresLogin()) return false;
    const name = parseHostName(headers.host?.toLowerCase() ?? '');
    if (isPrivateName(name)) return false;
    const vouched = [...this.#rules.memberUrls(), ...this.#origins];
    return !vouched.some((url) => parseHostName(originUrl(url)?.hostname ?? '') === name);
  }

  #checkOrigin(headers: IncomingHttpHeaders, socket: Socket | undefined): OriginRefusal | undefined {
    if (this.everyone) return undefined;
    const origin = headers.origin ?? findEmbedder(headers);
    if (origin === undefined) return undefined;
    const url = originUrl(origin);
    if (url !== undefined && this.#isOriginKnown(url, headers, socket)) return undefined;
    const text =
      url === undefined
        ? `a page whose origin is ${JSON.stringify(origin.slice(0, QUOTED_MAX))} is not allowed to call this server; expected one ` +
          "that is served over HTTP and listed in --cors, or --cors='*' for every page\n"
        : `pages of the origin ${JSON.stringify(url.origin.slice(0, QUOTED_MAX))} are not allowed to call this server; ` +
          `--cors=${url.origin.slice(0, QUOTED_MAX)} allows them\n`;
    return { status: 403, reason: 'origin', text };
  }

  #isHostKnown(host: string | undefined): boolean {
    // Health checks may omit the host; browsers never do.
    if (host === undefined || host === '') return true;
    const name = parseHostName(host.toLowerCase());
    if (this.#hosts.has(name)) return true;
    if (!this.#rules.loopbackOnly) return false;
    if (isIP(name) !== 0 || isLoopbackHost(name)) return true;
    return this.#members().some(({ hostname }) => parseHostName(hostname) === name);
  }

  #isOriginKnown(origin: URL, headers: IncomingHttpHeaders, socket: Socket | undefined): boolean {
    return (
      this.#origins.has(origin.origin) ||
      isOwnOrigin(origin, headers, socket) ||
      (this.#rules.loopbackOnly && isLoopbackHost(parseHostName(origin.hostname))) ||
      this.#members().some((member) => member.origin === origin.origin)
    );
  }

  #members(): readonly URL[] {
    return this.#rules.memberUrls().flatMap((url) => originUrl(url) ?? []);
  }
}

function refuseHost(host: string | undefined, remedy: string): OriginRefusal {
  const name = JSON.stringify((host ?? '').slice(0, QUOTED_MAX));
  return {
    status: 421,
    reason: 'host',
    text: `the host ${name} of this request is not allowed; ${remedy}\n`,
  };
}

export function listensOnLoopback(urls: readonly string[]): boolean {
  return urls.every((url) => {
    if (url.startsWith('unix')) return true;
    return isLoopbackHost(parseHostName(parseUrl(url)?.hostname ?? ''));
  });
}

/** Normalizes `HTTPS://A.example:443/` to `https://a.example`. Wildcards and non-origins yield `undefined`. */
export function normalOrigin(text: string): string | undefined {
  const url = text.includes('*') ? undefined : originUrl(text);
  return url?.pathname === '/' && url.search + url.hash + url.username === '' ? url.origin : undefined;
}

function originUrl(text: string): URL | undefined {
  return /^https?:\/\//i.test(text) ? parseUrl(text) : undefined;
}

/**
 * Returns the foreign page that embeds this resource, if any. Images, scripts and frames are fetched without `Origin`,
 * but with `Sec-Fetch-Site`. Following a link is allowed, since the linking page cannot see the response.
 */
function findEmbedder(headers: IncomingHttpHeaders): string | undefined {
  const site = headers['sec-fetch-site'];
  if (site === undefined || site === 'same-origin' || isLink(headers)) return undefined;
  return headers.referer ?? 'null';
}

/** Whether a window goes to this address. A page can also have a link fetched ahead, as often as it likes and unseen. */
function isLink(headers: IncomingHttpHeaders): boolean {
  const isWithinPage = FRAMES.has(firstValue(headers['sec-fetch-dest']) ?? '');
  return headers['sec-fetch-mode'] === 'navigate' && !isWithinPage && headers['sec-purpose'] === undefined;
}

/** Whether a person chose this address. `none` alone does not prove it: browsers also send it for what they fetch for a page. */
function isTyped(headers: IncomingHttpHeaders): boolean {
  return headers['sec-fetch-site'] === 'none' && isLink(headers);
}

/** A page can remove neither header. Programs that borrow a browser's name, such as PowerShell, ask for no language. */
export function isBrowser(headers: IncomingHttpHeaders): boolean {
  return headers['accept-language'] !== undefined && headers['user-agent']?.startsWith('Mozilla/') === true;
}

/** Whether a request has any header by which a page gives itself away. `header` takes a name in lower case. */
export function isFromPage(header: (name: string) => string | undefined): boolean {
  if ((header('origin') ?? header('sec-fetch-site')) !== undefined) return true;
  return isBrowser({ 'accept-language': header('accept-language'), 'user-agent': header('user-agent') });
}

/**
 * Whether a request without TLS could come from a local browser. They use no cleartext HTTP/2, but a proxy may.
 * Unix sockets and other addresses are exempt, because a metrics port may be reached remotely under unlisted names.
 */
function mayBePage(socket: Socket | undefined): boolean {
  return isLoopbackHost(parseHostName(socket?.localAddress ?? ''));
}

/**
 * Recognizes nginx's defaults: the upstream's name as the host, and `Connection: close`. Browsers keep connections
 * alive, and an attacker cannot register a name without a dot.
 */
function isUpstream({ host, connection }: IncomingHttpHeaders): boolean {
  return connection === 'close' && /^\w[\w-]*$/.test(host ?? '');
}

/** Each proxy adds one, and each is parsed. */
const FORWARDED_HOSTS_MAX = 8;

/** Whether this server served the page, possibly through a proxy. */
function isOwnOrigin(origin: URL, headers: IncomingHttpHeaders, socket: Socket | undefined): boolean {
  // This header holds even if a proxy rewrites the host. WebSockets and plain HTTP do not carry it.
  const site = headers['sec-fetch-site'];
  if (site !== undefined) return site === 'same-origin';
  // A page cannot forge `X-Forwarded-*` without passing a preflight.
  const scheme = firstValue(headers['x-forwarded-proto']) ?? (isEncrypted(socket) ? 'https' : 'http');
  // A page loaded without TLS may have been tampered with. Traefik reports `wss` for sockets. Chained proxies build a
  // list, in which the first entry is the client's scheme.
  if (origin.protocol === 'http:' && /^\s*(?:https|wss)\b/i.test(scheme)) return false;
  const host = headers.host ?? firstValue(headers[':authority']);
  const hosts = [host, ...(firstValue(headers['x-forwarded-host'])?.split(',', FORWARDED_HOSTS_MAX) ?? [])];
  const mayLackPort = mayHaveLostPort(origin, headers, socket);
  return hosts.some((host) => host !== undefined && isSameHost(origin, host.trim(), mayLackPort));
}

/** Whether a proxy may have been called at the origin's port without saying so in the host. */
function mayHaveLostPort(origin: URL, headers: IncomingHttpHeaders, socket: Socket | undefined): boolean {
  const [told] = firstValue(headers['x-forwarded-port'])?.split(',', 1) ?? [];
  // For a page on the default port the header is ignored, because it may name a port between two proxies.
  if (told !== undefined && origin.port !== '') return told.trim() === origin.port;
  return socket?.localPort !== 80 && socket?.localPort !== 443;
}

function isSameHost(origin: URL, host: string, mayLackPort: boolean): boolean {
  const url = parseUrl(`${origin.protocol}//${host}`);
  if (url === undefined) return false;
  if (url.host === origin.host) return true;
  // A browser names the port only if it is not the default. So a missing or default port was rewritten by a proxy:
  // nginx drops it with `$host`, and inserts its own with `$host:$server_port`.
  const isPortLost = !/:(?!80$|443$)\d+$/.test(host) && mayLackPort;
  return isPortLost && url.hostname === origin.hostname;
}

/** Strips the port, brackets and trailing dot: `[::1]:80` becomes `::1`, `localhost.:80` becomes `localhost`. */
function parseHostName(host: string): string {
  if (host.startsWith('[')) return host.slice(1, host.indexOf(']'));
  const colon = host.indexOf(':');
  // A bare IPv6 address has several colons.
  const name = colon < 0 || host.includes(':', colon + 1) ? host : host.slice(0, colon);
  return name.endsWith('.') ? name.slice(0, -1) : name;
}
