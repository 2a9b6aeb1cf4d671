/** Reads which host and path a request asks for. */
import { ProxyRefusal, type ProxyRequestHead } from './exchange.ts';

const WHOLE_URL = /^(https?):\/\/([^/?#]*)(.*)$/i;
const SERVICE_HOST = /^(.+)\.(muster|localhost)\.?$/;
const AUTHORITY = /^(?:\[([\da-f:.]+)\]|([\w.-]*))(?::(\d{0,5}))?$/i;

export type RequestTarget = {
  /**
   * What the request line has (RFC 9112, 3.2). A client that takes the proxy for the server sends a `path`, with the host in `Host`.
   * A client that knows of the proxy, as by `http_proxy`, sends a whole `url`, or asks for a `tunnel` with CONNECT.
   */
  readonly form: 'path' | 'url' | 'tunnel';
  /** The scheme of a whole URL in lowercase, and otherwise `http`. */
  readonly scheme: string;
  /** The host and the port as the client has spelt them, such as `Orders.localhost:7878`. */
  readonly authority: string;
  /** The host in lowercase, without the port and without the brackets of IPv6. */
  readonly name: string;
  /** The port, if the authority has one. */
  readonly port: number | undefined;
  /** The last label of the host, if services have names under it. */
  readonly domain: 'muster' | 'localhost' | undefined;
  /** What stands before that domain, such as `orders.alice`. Without such a domain it is empty. */
  readonly labels: string;
  /** The path with its query, or `*`. It has no meaning for a tunnel. */
  readonly path: string;
};

/** Throws a `ProxyRefusal` if the request's host is malformed. */
export function parseTarget(request: ProxyRequestHead): RequestTarget {
  const { form, scheme, authority, path } = splitTarget(request);

  const host = splitAuthority(authority);
  if (!host) throw new ProxyRefusal(400, 'BAD_REQUEST', `expected a host, got ${authority}`);

  const [, labels = '', domain] = SERVICE_HOST.exec(host.name) ?? [];
  return {
    form,
    scheme,
    authority,
    name: host.name,
    port: host.port,
    domain: domain as RequestTarget['domain'],
    labels,
    path: path.startsWith('/') || path === '*' ? path : `/${path}`,
  };
}

function splitTarget(
  request: ProxyRequestHead,
): Pick<RequestTarget, 'form' | 'scheme' | 'authority' | 'path'> {
  const { method, target, parsedHeaders } = request;
  if (method === 'CONNECT') return { form: 'tunnel', scheme: 'http', authority: target, path: '' };

  const url = target.startsWith('/') ? null : WHOLE_URL.exec(target);
  if (!url) return { form: 'path', scheme: 'http', authority: parsedHeaders.host ?? '', path: target };

  const [, scheme = '', authority = '', path = ''] = url;
  return { form: 'url', scheme: scheme.toLowerCase(), authority, path };
}

/** Returns the URL at which a browser reaches a service through the proxy's `port`. */
export function formatServiceUrl(service: string, port: number | undefined): string {
  return port ? `http://${service}.localhost:${port}/` : `http://${service}.localhost/`;
}

/** Splits `host:port`. The name is in lowercase, and without the brackets of IPv6. Returns undefined for any other text. */
export function splitAuthority(authority: string): { name: string; port: number | undefined } | undefined {
  const [, ipv6, other, port] = AUTHORITY.exec(authority) ?? [];
  const name = ipv6 ?? other;
  if (name === undefined) return undefined;

  return { name: name.toLowerCase(), port: port ? Number(port) : undefined };
}
