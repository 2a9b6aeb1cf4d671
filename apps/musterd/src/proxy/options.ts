/** The flags that `musterd run` and `musterd proxy` share, and the variables by which a program finds its upstreams. */
import { readFieldFlags } from '@muster/cli/command-line';
import { isServiceName, parseUrl } from '@muster/contract';
import type { Fields } from '@muster/services';

type UpstreamPort = { readonly service: string; readonly port: number };

function parseUpstream(text: string): UpstreamPort | undefined {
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

/** Whether a text is an origin of the web, or the `null` with which a browser hides one. */
function isOrigin(text: unknown): boolean {
  if (typeof text !== 'string') return false;

  return text === 'null' || (/^https?:\/\/[^\s/\\?#@*,]+\/?$/i.test(text) && parseUrl(text) !== undefined);
}

/** This setting belongs to a whole proxy, so `muster.yaml` has it beside the services. */
export const ORIGIN_FIELDS = {
  allowedOrigins: {
    type: 'words',
    flag: 'allowed-origins',
    expected: 'origins such as https://login.example.com, without a path or a pattern',
    accepts: (texts) => Array.isArray(texts) && texts.every(isOrigin),
    help: "Lets the pages of these origins use this command's proxy, as the form of a login provider must.",
  },
} satisfies Fields;

/** Throws a `FieldError` for a bad value. */
export function readAllowedOrigins(flags: Parameters<typeof readFieldFlags>[1]): string[] {
  return (readFieldFlags(ORIGIN_FIELDS, flags).allowedOrigins ?? []) as string[];
}

export const parseUpstreams = (texts: readonly string[] = []): UpstreamPort[] =>
  texts.map((text) => parseUpstream(text) as UpstreamPort);

export function formatUpstreamVariables(service: string, port: number): Record<string, string> {
  const prefix = toPrefix(service);
  const address = `127.0.0.1:${port}`;
  return { [`${prefix}_URL`]: `http://${address}`, [`${prefix}_ADDR`]: address };
}
