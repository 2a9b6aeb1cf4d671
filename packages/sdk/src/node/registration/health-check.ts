/** Turns the option `check` into a `health` function that probes the instance. */
import { urlToHttpOptions } from 'node:url';
import { parseUrl, parseUrlPort } from '@muster/contract';
import type { Duration } from '../../core/duration.ts';
import { MusterError } from '../../core/errors.ts';
import { CHECK_TIMEOUT_MS } from '../../core/limits.ts';
import { checkOptions } from '../../core/options.ts';
import type { RegisterOptions } from '../../services/services.ts';
import { suppressed, unsampledHeaders } from '../process/trace-context.ts';
import type { AppServer } from './app-server.ts';
import { type ProbeTarget, probeGrpc, probeHttp, probeTcp, type Verdict } from './health-probes.ts';
import { intervalMs } from './validation.ts';

/**
 * A health check, which the client runs against its own instance. Give one of `http`, `grpc` and `tcp`. A check that
 * takes more than 3 s is `critical`, and a warning tells why a check does not pass.
 */
export type Check = (
  | {
      /**
       * A path, such as `/healthz`, which is requested in HTTP/1.1 or HTTP/2. A status below 400 is `passing`, 429 is
       * `warning`, and anything else is `critical`.
       */
      readonly http: string;
    }
  | {
      /**
       * Calls `grpc.health.v1.Health/Check` for a service, such as `shop.Orders`, or with `true` for the whole server.
       * Only `SERVING` is `passing`. It uses TLS if the instance's URL begins with `https:` or `grpcs:`.
       */
      readonly grpc: true | string;
    }
  | {
      /** The instance is `passing` while its port accepts connections. */
      readonly tcp: true;
    }
) & {
  /** The time between health checks. Default: a third of the ttl. */
  readonly every?: Duration;
};

const TLS_SCHEMES = /^(https|grpcs|wss):$/;

/** Returns the options `health` and `healthEvery`. `warn` is called when a check fails in another way than the one before. */
export function parseHealthOptions(
  check: Check,
  what: RegisterOptions,
  own: AppServer | undefined,
  warn: (text: string) => void,
): Pick<RegisterOptions, 'health' | 'healthEvery'> {
  const probe = createProbe(check, own);
  if (what.health) throw refused(what, 'health or check, not both');
  const url = own ? undefined : givenUrl(what);
  let last: Verdict | undefined;
  const health = async () => {
    const base = url ?? new URL(await (own as AppServer).ownUrl());
    const verdict = await suppressed(() => probe(base, last));
    if (verdict.health !== 'passing' && verdict.reason !== last?.reason)
      warn(`fails its health check and is ${verdict.health}: ${verdict.reason}`);
    last = verdict;
    return verdict.health;
  };
  return { health, ...(check.every !== undefined && { healthEvery: intervalMs(check.every, 'every') }) };
}

function createProbe(
  check: Check,
  own: AppServer | undefined,
): (url: URL, last?: Verdict) => Promise<Verdict> {
  if (typeof check === 'object') {
    checkOptions<object>('check', check, { http: 1, grpc: 1, tcp: 1, every: 1 });
    const { http, grpc, tcp } = check as Record<string, unknown>;
    if ([http, grpc, tcp].filter((kind) => kind !== undefined).length === 1) {
      if (tcp === true) return (url) => probeTcp(toProbeTarget(url));
      if (grpc === true) return (url) => probeGrpc(toProbeTarget(url));
      if (typeof grpc === 'string') return (url) => probeGrpc(toProbeTarget(url), grpc);
      if (typeof http === 'string') {
        return (base, last) => {
          const url = new URL(http, base);
          // The path may be a whole URL, of another server.
          const isHttp2 = last?.isHttp2 ?? (own?.isHttp2 && url.host === base.host);
          return probeHttp(toProbeTarget(url), url.pathname + url.search, isHttp2);
        };
      }
    }
  }
  const expected =
    "expected a value such as { http: '/healthz', every: '5s' }, { grpc: true } or { tcp: true }";
  throw new MusterError('BAD_REQUEST', `check: ${expected}, got ${JSON.stringify(check)}`);
}

function givenUrl(what: RegisterOptions): URL {
  const { address, port } = what;
  const host = address?.includes(':') && !address.startsWith('[') ? `[${address}]` : address;
  const text = what.url ?? (host && port ? `http://${host}:${port}` : undefined);
  if (text === undefined) throw refused(what, 'server, url, or address and port with check');
  if (!parseUrl(text)?.hostname || !parseUrlPort(text))
    throw refused(what, `a url with a host and a port for check, got ${text}`);
  return new URL(text);
}

function toProbeTarget(url: URL): ProbeTarget {
  const { hostname, auth } = urlToHttpOptions(url);
  return {
    host: hostname as string,
    port: parseUrlPort(url.href) as number,
    timeoutMs: CHECK_TIMEOUT_MS,
    // The process is calling itself, usually at an address that its certificate does not name.
    tls: TLS_SCHEMES.test(url.protocol) ? { rejectUnauthorized: false } : undefined,
    headers: {
      ...unsampledHeaders(),
      ...(auth && { authorization: `Basic ${Buffer.from(auth).toString('base64')}` }),
    },
  };
}

const refused = ({ name }: RegisterOptions, expected: string) =>
  new MusterError('BAD_REQUEST', `register ${name}: expected ${expected}`);
