/** The flags that `musterd run` and `musterd proxy` share, and the variables by which a program finds the proxy. */
import { type Fields, isServiceName } from '@muster/contract';
import { isExempt, readVariable } from './relay.ts';

export type Upstream = { readonly service: string; readonly port: number };

function parseUpstream(text: string): Upstream | undefined {
  const [, service = '', port = '0'] = /^([^=]+)(?:=([1-9]\d{0,4}))?$/.exec(text) ?? [];
  return isServiceName(service) && Number(port) <= 65_535 ? { service, port: Number(port) } : undefined;
}

/** Returns `ORDERS_V1` for `orders.v1`. A shell cannot read a variable that begins with a digit. */
const toPrefix = (service: string) => service.toUpperCase().replace(/\W/g, '_').replace(/^\d/, '_$&');

export const PROXY_FIELDS = {
  upstream: {
    type: 'words',
    expected: 'different services, each as NAME or NAME=PORT',
    accepts(texts) {
      const names = (texts as string[]).map((text) => toPrefix(parseUpstream(text)?.service ?? ''));
      return !names.includes('') && new Set(names).size === names.length;
    },
    help: 'Opens a port that leads to this service, as NAME or NAME=PORT. Repeat the flag for more.',
  },
  cacheFile: {
    type: 'text',
    flag: 'cache-file',
    expected: 'the path of a file',
    accepts: (path) => path !== '',
    help: 'Keeps the instances of the called services here, for a start while the registry is down.',
  },
} satisfies Fields;

export const parseUpstreams = (texts: readonly string[] = []): Upstream[] =>
  texts.map((text) => parseUpstream(text) as Upstream);

export function formatUpstreamVariables(service: string, port: number): Record<string, string> {
  const [prefix, address] = [toPrefix(service), `127.0.0.1:${port}`];
  return { [`${prefix}_URL`]: `http://${address}`, [`${prefix}_ADDR`]: address };
}

/** Many clients ignore ranges in `no_proxy`, so this list names single hosts. Clouds serve credentials at the last address. */
const NEVER_PROXIED = ['localhost', '127.0.0.1', '::1', '169.254.169.254'];

/** Returns `env` with the variables that make clients of HTTP, WebSocket and gRPC use the proxy at `port`. HTTPS is not affected. */
export function addProxyVariables(env: NodeJS.ProcessEnv, port: number): NodeJS.ProcessEnv {
  const url = `http://127.0.0.1:${port}`;
  const earlier = readVariable(env, 'no_proxy')?.split(/[\s,]+/) ?? [];
  const kept = earlier.filter(
    (entry) => entry && !isExempt(entry, 'a.muster', 80) && !/\.muster$/.test(entry),
  );
  const exempt = [...new Set([...NEVER_PROXIED, ...kept])].join();
  const javaExempt = NEVER_PROXIED.map((host) => (host.includes(':') ? `[${host}]` : host)).join('|');
  const java = `-Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort=${port} -Dhttp.nonProxyHosts=${javaExempt}`;
  return {
    ...env,
    // `no_proxy=*` had turned these variables off, and replacing `no_proxy` must not turn them on again.
    ...(earlier.includes('*') && {
      https_proxy: undefined,
      HTTPS_PROXY: undefined,
      all_proxy: undefined,
      ALL_PROXY: undefined,
    }),
    ...Object.fromEntries(['http_proxy', 'HTTP_PROXY', 'ws_proxy', 'grpc_proxy'].map((name) => [name, url])),
    no_proxy: exempt,
    NO_PROXY: exempt,
    NODE_USE_ENV_PROXY: '1',
    JAVA_TOOL_OPTIONS: [env.JAVA_TOOL_OPTIONS, java].filter(Boolean).join(' '),
  };
}
