/** Relays requests for hosts that are not services. Clients send them here because no proxy variable can select only `*.muster`. */
import { BlockList, isIP } from 'node:net';
import { orElse } from '@muster/base';
import {
  type CallOptions,
  dispatchOverTcp,
  dispatchWithNode,
  INSTANCE_IDLE_MS,
  type LegacyHandler,
  needsNode,
} from '@muster/calls';
import { isLoopback, parseUrl } from '@muster/contract';
import { Agent, type Dispatcher } from 'undici/index.js';
import { splitAuthority } from './access.ts';

/** Returns the value of a proxy variable, whose name may be in lowercase or in uppercase. */
export const readVariable = (env: NodeJS.ProcessEnv, name: string): string | undefined =>
  env[name] || env[name.toUpperCase()] || undefined;

/** Whether an entry of `no_proxy` covers a host. The entry may be a domain, an address or a network, with a port. */
export function isExempt(entry: string, name: string, port: number): boolean {
  const [network = '', bits] = entry.split('/');
  if (entry === '*' || entry === name) return true;
  if (bits !== undefined) {
    const [list, family] = [new BlockList(), isIP(network) === 6 ? ('ipv6' as const) : ('ipv4' as const)];
    return orElse(() => {
      list.addSubnet(network, Number(bits), family);
      return list.check(name, family);
    }, false);
  }
  const exempt = splitAuthority(entry.replace(/^\*?\./, ''));
  return Boolean(exempt?.name) && (exempt?.port ?? port) === port && `.${name}`.endsWith(`.${exempt?.name}`);
}

export class Relay {
  readonly #agent = new Agent({ keepAliveTimeout: INSTANCE_IDLE_MS });
  readonly #env: NodeJS.ProcessEnv;
  readonly #isOwn: (url: URL) => boolean;

  /**
   * `env` may name an earlier proxy, such as a company's, in `http_proxy` and its relatives. Requests are then relayed through that
   * proxy, unless `isOwn` says that its URL leads back to this process.
   */
  constructor(env: NodeJS.ProcessEnv, isOwn: (url: URL) => boolean) {
    this.#env = { ...env };
    this.#isOwn = isOwn;
  }

  /** Sends a request to `origin`, or opens a connection to it for a CONNECT. */
  dispatch(origin: URL, options: CallOptions & { headers: string[] }, given: LegacyHandler): void {
    const handler = given as Dispatcher.DispatchHandler;
    const isTunnel = options.method === 'CONNECT';
    const port = Number(origin.port) || (origin.protocol === 'https:' ? 443 : 80);
    const authority = `${origin.hostname}:${port}`;
    const earlier = this.#findEarlier(origin.hostname, port, isTunnel);
    if (!earlier && isTunnel) return dispatchOverTcp(`tcp://${authority}`, handler);
    const headers = ['host', isTunnel ? authority : origin.host, ...options.headers];
    if (earlier?.username) {
      const login = orElse(() => decodeURIComponent(`${earlier.username}:${earlier.password}`), '');
      headers.push('proxy-authorization', `Basic ${Buffer.from(login).toString('base64')}`);
    }
    const path = isTunnel ? authority : earlier ? origin.origin + options.path : options.path;
    // Without `servername`, undici would expect the name from `Host` in the earlier proxy's certificate.
    const to = {
      origin: (earlier ?? origin).origin,
      ...(earlier && !isIP(earlier.hostname) && { servername: earlier.hostname }),
    };
    const relayed = { ...options, ...to, path, headers };
    if (needsNode(options)) dispatchWithNode(relayed, handler);
    else this.#agent.dispatch(relayed, handler);
  }

  #findEarlier(hostname: string, port: number, isTunnel: boolean): URL | undefined {
    const names = isTunnel && port !== 80 ? ['https_proxy', 'grpc_proxy', 'http_proxy'] : ['http_proxy'];
    const given = [...names, 'all_proxy'].map((name) => readVariable(this.#env, name)).find(Boolean);
    const url = given === undefined ? undefined : parseUrl(given.includes('://') ? given : `http://${given}`);
    if (!url || !/^https?:/.test(url.protocol) || this.#isOwn(url) || isLoopback(hostname)) return undefined;
    const entries = readVariable(this.#env, 'no_proxy')?.split(/[\s,]+/) ?? [];
    return entries.some((entry) => isExempt(entry, hostname.replace(/^\[|\]$/g, ''), port)) ? undefined : url;
  }
}
