/** Writes the variables by which a program finds this proxy, and reads those by which this proxy finds an earlier one. */
import { BlockList, isIP } from 'node:net';
import { orElse, withBrackets, withoutBrackets } from '@muster/base';
import { isLoopback, parseUrl } from '@muster/contract';
import { splitAuthority } from './request-target.ts';

/** Many clients ignore ranges in `no_proxy`, so this list names single hosts. Clouds serve credentials at the last address. */
const NEVER_PROXIED = ['localhost', '127.0.0.1', '::1', '169.254.169.254'];
const WITHOUT_OTHER_PROXIES = {
  https_proxy: undefined,
  HTTPS_PROXY: undefined,
  all_proxy: undefined,
  ALL_PROXY: undefined,
};

/** Returns `env` with the variables that make clients of HTTP, WebSocket and gRPC use the proxy at `port`. HTTPS is not affected. */
export function addProxyVariables(env: NodeJS.ProcessEnv, port: number): NodeJS.ProcessEnv {
  const url = `http://127.0.0.1:${port}`;

  const earlierEntries = readNoProxy(env);
  const keptEntries = earlierEntries.filter((entry) => entry !== '' && !coversServices(entry));
  const noProxy = [...new Set([...NEVER_PROXIED, ...keptEntries])].join();

  return {
    ...env,
    // `no_proxy=*` had turned the other proxies off, and replacing `no_proxy` must not turn them on again.
    ...(earlierEntries.includes('*') && WITHOUT_OTHER_PROXIES),
    http_proxy: url,
    HTTP_PROXY: url,
    ws_proxy: url,
    grpc_proxy: url,
    no_proxy: noProxy,
    NO_PROXY: noProxy,
    NODE_USE_ENV_PROXY: '1',
    JAVA_TOOL_OPTIONS: [env.JAVA_TOOL_OPTIONS, formatJavaOptions(port)].filter(Boolean).join(' '),
  };
}

function formatJavaOptions(port: number): string {
  const hosts = NEVER_PROXIED.map(withBrackets);
  return `-Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort=${port} -Dhttp.nonProxyHosts=${hosts.join('|')}`;
}

/** Returns the proxy, such as a company's, through which `env` wants a host to be reached. `hostname` is spelt as in a URL. */
export function findEarlierProxy(
  env: NodeJS.ProcessEnv,
  hostname: string,
  port: number,
  isTunnel: boolean,
): URL | undefined {
  const mayBeTls = isTunnel && port !== 80;
  const variables = mayBeTls
    ? ['https_proxy', 'grpc_proxy', 'http_proxy', 'all_proxy']
    : ['http_proxy', 'all_proxy'];
  const address = variables.map((variable) => readVariable(env, variable)).find(Boolean);
  if (address === undefined) return undefined;

  const url = parseUrl(address.includes('://') ? address : `http://${address}`);
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:') return undefined;

  const name = withoutBrackets(hostname);
  const isExempt = isLoopback(hostname) || readNoProxy(env).some((entry) => coversHost(entry, name, port));
  return isExempt ? undefined : url;
}

/** Returns the value of a proxy variable, whose name may be in lowercase or in uppercase. */
function readVariable(env: NodeJS.ProcessEnv, name: string): string | undefined {
  return env[name] || env[name.toUpperCase()] || undefined;
}

function readNoProxy(env: NodeJS.ProcessEnv): string[] {
  return readVariable(env, 'no_proxy')?.split(/[\s,]+/) ?? [];
}

/** Whether an entry of `no_proxy` would keep the calls of any service from the proxy. */
function coversServices(entry: string): boolean {
  return coversHost(entry, 'a.muster', 80) || entry.endsWith('.muster');
}

/** Whether an entry of `no_proxy` covers a host. The entry may be a network, or a domain or an address with an optional port. */
function coversHost(entry: string, name: string, port: number): boolean {
  if (entry === '*' || entry === name) return true;
  if (entry.includes('/')) return orElse(() => isInNetwork(name, entry), false);

  const domain = splitAuthority(entry.replace(/^\*?\./, ''));
  if (!domain?.name) return false;

  const coversPort = domain.port === undefined || domain.port === port;
  return coversPort && `.${name}`.endsWith(`.${domain.name}`);
}

/** Throws if `network` is not of the form `10.0.0.0/8`. */
function isInNetwork(address: string, network: string): boolean {
  const [prefix = '', bits] = network.split('/');
  const family = isIP(prefix) === 6 ? 'ipv6' : 'ipv4';

  const list = new BlockList();
  list.addSubnet(prefix, Number(bits), family);
  return list.check(address, family);
}
