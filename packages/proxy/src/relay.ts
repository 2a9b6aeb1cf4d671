/** Relays requests for hosts that are not services. Clients send them here because no proxy variable can select only `*.muster`. */
import { isIP } from 'node:net';
import { orElse } from '@muster/base';
import {
  type DispatcherCallOptions,
  dispatchOverTcp,
  dispatchWithNode,
  INSTANCE_IDLE_MS,
  needsNode,
} from '@muster/calls';
import { Agent } from '@muster/calls/undici';
import type { Dispatcher } from 'undici';
import { findEarlierProxy } from './variables.ts';

type RequestOptions = DispatcherCallOptions & { headers: string[] };

export class Relay {
  readonly #agent = new Agent({ keepAliveTimeout: INSTANCE_IDLE_MS, allowH2: false });
  readonly #env: NodeJS.ProcessEnv;
  readonly #isOwnUrl: (url: URL) => boolean;

  /**
   * `env` may name an earlier proxy, such as a company's, in `http_proxy` and its relatives. Requests are then relayed through that
   * proxy, unless `isOwnUrl` says that its URL leads back to this process.
   */
  constructor(env: NodeJS.ProcessEnv, isOwnUrl: (url: URL) => boolean) {
    this.#env = { ...env };
    this.#isOwnUrl = isOwnUrl;
  }

  /** Sends a request to the origin of `url`, or opens a connection to that origin for a CONNECT. */
  dispatch(url: URL, options: RequestOptions, handler: Dispatcher.DispatchHandler): void {
    const isTunnel = options.method === 'CONNECT';
    const defaultPort = url.protocol === 'https:' ? 443 : 80;
    const port = Number(url.port) || defaultPort;
    const authority = `${url.hostname}:${port}`;

    const earlierProxy = findEarlierProxy(this.#env, url.hostname, port, isTunnel);
    const isDirect = !earlierProxy || this.#isOwnUrl(earlierProxy);
    if (isDirect && isTunnel) return dispatchOverTcp(`tcp://${authority}`, handler);

    const headers = ['host', isTunnel ? authority : url.host, ...options.headers];
    const wholeTarget = isTunnel ? authority : url.origin + options.path;
    const relayed = isDirect
      ? { ...options, headers, origin: url.origin }
      : addressToProxy({ ...options, headers, path: wholeTarget }, earlierProxy);

    if (needsNode(options)) dispatchWithNode(relayed, handler);
    else this.#agent.dispatch(relayed, handler);
  }
}

/** Returns the options with which a request goes to `proxy`, with the login that its URL has. */
function addressToProxy(options: RequestOptions, proxy: URL): RequestOptions {
  const headers = [...options.headers];
  if (proxy.username) {
    const login = orElse(() => decodeURIComponent(`${proxy.username}:${proxy.password}`), '');
    headers.push('proxy-authorization', `Basic ${Buffer.from(login).toString('base64')}`);
  }

  // Without `servername`, undici would expect the name from `Host` in the proxy's certificate.
  const tls = isIP(proxy.hostname) ? {} : { servername: proxy.hostname };
  return { ...options, ...tls, origin: proxy.origin, headers };
}
