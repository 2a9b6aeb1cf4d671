/** Reads the host and the port of a URL or an address, and tells where they lead. */
import { isLoopbackHost, withBrackets, withoutBrackets } from '@muster/base';
import { parseUrl } from './parse-url.ts';

/** Requires `scheme://`, so that `localhost:80` does not pass as a URL. */
export const URL_BEGINS = /^[a-z][a-z\d+.-]*:\/\/./i;
const WILDCARD_HOST = /^(0\.0\.0\.0|\[::(ffff:0:0)?\])$/;
/** Nearly all hosts are plain IPv4 addresses or names. Parsing them as URLs would take a third of the time to read an instance. */
export const PLAIN_HOST = /* @__PURE__ */ matchPlainHost('', '');
export const PLAIN_URL = /* @__PURE__ */ matchPlainHost('https?://', '(?::([1-5]?\\d{1,4}))?/?');

/** The first group is the host. The parts are in a function, because a bundler would keep them as constants. */
function matchPlainHost(before: string, after: string): RegExp {
  const octet = '(?:25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)';
  const label = '(?!xn--)[a-z][a-z\\d-]{0,39}';
  return new RegExp(`^${before}((?:${octet}\\.){3}${octet}|(?:${label}\\.){0,5}${label})${after}$`);
}

/** Returns the host of a URL, or a bare host, in the one spelling that an HTTP URL gives it. */
function canonicalHost(location: string): string {
  const plain = PLAIN_HOST.test(location) ? location : PLAIN_URL.exec(location)?.[1];
  if (plain !== undefined) return plain;
  const bare = location.replace(/%.*/, '');
  const host = URL_BEGINS.test(location) ? parseUrl(location)?.hostname : withBrackets(bare);
  return parseUrl(`http://${host}`)?.hostname ?? '';
}

/** Returns the port that a URL gives, or the default of a web scheme. */
export function parseUrlPort(url: string): number | undefined {
  const { port, protocol = '' } = parseUrl(url) ?? {};
  return port ? Number(port) : { 'http:': 80, 'ws:': 80, 'https:': 443, 'wss:': 443 }[protocol];
}

/** Returns `host:port` of a URL, with `localhost` for 127.0.0.1 and ::1, or `undefined` if it has no port. */
export function socketAddress(url: string): string | undefined {
  const port = Number(PLAIN_URL.exec(url)?.[2]) || parseUrlPort(url);
  if (!port) return undefined;
  const host = canonicalHost(url);
  return `${/^(127\.0\.0\.1|\[::1\])$/.test(host) ? 'localhost' : host}:${port}`;
}

/**
 * Returns where an instance listens: its `address` and `port` if it has both, and otherwise what its URL says. The host is
 * in lowercase and has no brackets. Returns `undefined` if there is no host.
 */
export function hostAndPort(instance: {
  readonly url?: string | undefined;
  readonly address?: string | undefined;
  readonly port?: number | undefined;
}): { readonly host: string; readonly port: number | undefined } | undefined {
  const { address, port } = instance;
  const url = address !== undefined && port !== undefined ? undefined : instance.url;
  const host = withoutBrackets(canonicalHost(url ?? address ?? ''));
  const named = url === undefined ? undefined : Number(PLAIN_URL.exec(url)?.[2]) || parseUrlPort(url);
  return host === '' ? undefined : { host, port: named || port };
}

/** Whether a URL or a host has the wildcard address, which a server can listen on but which names no machine. */
export function isWildcard(location: string): boolean {
  return WILDCARD_HOST.test(canonicalHost(location));
}

/** Whether a URL or a host, in any spelling, means the machine of whoever uses it. */
export function isLoopback(location: string): boolean {
  return isLoopbackHost(canonicalHost(location).replace(/\.$/, ''));
}

/** Whether a connection to a URL or a host stays on the machine of whoever opens it. */
export const isLocal = (location: string): boolean =>
  /^unixs?:/i.test(location) || isLoopback(location) || isWildcard(location);

/** Whether what is sent to a URL crosses the network without TLS. Pages load this, so it does without `canonicalHost`. */
export function isCleartext(url: string): boolean {
  const { protocol, hostname } = new URL(url);
  return protocol === 'http:' && !isLoopbackHost(hostname) && !WILDCARD_HOST.test(hostname);
}

/** Words the refusal to send a password or a token to `url`. `setting` is what would permit it. */
export const describeCleartext = (url: string, setting = '--allow-cleartext-password'): string =>
  `${url} would get a password or token without TLS: use https, or permit that with ${setting}`;
