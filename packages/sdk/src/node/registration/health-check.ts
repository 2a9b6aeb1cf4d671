/** Turns a check into a `health` function that probes the instance. `musterd run` uses this too. */
import { once } from 'node:events';
import { type ConnectionOptions, connect } from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import { parseUrlPort } from '@muster/contract';
import { type HealthVerdict, hangUp, type ProbeTarget, probeGrpc, probeHttp, probeTcp } from '@muster/probes';
import { type Duration, durationMs } from '../../core/duration.ts';
import { CHECK_TIMEOUT_MS } from '../../core/limits.ts';
import type { Tls } from '../process/environment.ts';
import { suppressed, unsampledHeaders } from '../process/trace-context.ts';

/**
 * A health check, with one of `http`, `grpc` and `tcp`. The client runs it against its own instance, and warns if it does
 * not pass. That of a `permanent` instance is run by the registry, with the defaults of the REST API.
 */
export type Check = (
  | {
      /**
       * A path, such as `/healthz`, which is requested in HTTP/1.1 or HTTP/2. A status from 200 to 299 is `passing`, 429 is
       * `warning`, and anything else is `critical`. Redirects are followed if they keep the scheme, host and port.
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
  /** The time between health checks. Default: a third of the ttl, and a second until the first pass. */
  readonly interval?: Duration;
  /** A probe that takes longer is `critical`. Default: 3 s. */
  readonly timeout?: Duration;
  /** The port to probe. Default: the instance's. */
  readonly port?: number;
  /** Whether the probe uses TLS. Default: as the instance's URL says. */
  readonly tls?: boolean;
  /**
   * Headers for `http` and `grpc`, such as `Host` or `Authorization`. Readers of the service do not see their values. Default:
   * none.
   */
  readonly headers?: Readonly<Record<string, string>>;
  /** The number of results in a row that worsen the health. Default: 1. */
  readonly failures?: number;
  /** The number of results in a row that improve the health. Default: 1. */
  readonly passes?: number;
};

type CheckContext = {
  /** Is called when the check fails in another way than before. */
  readonly warn?: (text: string) => void;
  /** Whether the server is known to speak only HTTP/2. */
  readonly isHttp2?: boolean | undefined;
  /** Returns the registry's authority and the service's own certificate. */
  readonly readTls?: () => Tls;
};

/** Resolves with the TLS settings for one probe. It never rejects. */
export type ProbeTlsChooser = (target: ProbeTarget) => Promise<ConnectionOptions>;

/** A service probes itself, usually at an address that its certificate does not name. */
const UNVERIFIED = { rejectUnauthorized: false, checkServerIdentity: () => undefined };
const TLS_SCHEMES = /^(https|grpcs|wss):$/;

/**
 * Returns a function that probes the instance at `getUrl()` and resolves with its health and, unless that is passing, the reason. The check must be valid.
 */
export function createHealthCheck(
  check: Check,
  getUrl: () => Promise<string>,
  { warn, isHttp2, readTls = () => ({}) }: CheckContext = {},
): () => Promise<{ readonly health: HealthVerdict['health']; readonly reason?: string }> {
  const chooseTls = createProbeTlsChooser(readTls);
  let last: HealthVerdict | undefined;
  let shown: HealthVerdict | undefined;
  let differing = 0;
  return async () => {
    const url = new URL(await getUrl());
    const verdict = await suppressed(() => probe(check, url, last?.isHttp2 ?? isHttp2, chooseTls));
    if (verdict.health !== 'passing' && verdict.reason !== last?.reason)
      warn?.(`fails its health check and is ${verdict.health}: ${verdict.reason}`);
    last = verdict;
    differing = verdict.health === shown?.health ? 0 : differing + 1;
    const isBetter = verdict.health === 'passing' || shown?.health === 'critical';
    if (shown === undefined || differing >= ((isBetter ? check.passes : check.failures) ?? 1)) {
      shown = verdict;
      differing = 0;
    }
    const { health, reason } = shown;
    return health === 'passing' ? { health } : { health, reason };
  };
}

/**
 * Probes show the service's certificate to a server whose own is from the registry's authority, because such a server may demand one.
 * Any other server might refuse that certificate. One handshake before the first probe tells which kind the server is.
 */
export function createProbeTlsChooser(readTls: () => Tls): ProbeTlsChooser {
  let sharesAuthority: boolean | undefined;
  return async (target) => {
    const own = { ...readTls(), ...UNVERIFIED } as ConnectionOptions;
    if (!own.ca || !own.cert) return UNVERIFIED;

    sharesAuthority ??= await verifyAuthority(target, own).catch(() => undefined);
    return sharesAuthority ? own : UNVERIFIED;
  };
}

/** Resolves with whether `tls.ca` has signed the server's certificate, or with `undefined` if that certificate's dates leave this open. */
async function verifyAuthority({ host, port, timeoutMs }: ProbeTarget, tls: ConnectionOptions) {
  const socket = connect({ ...tls, host, port, ALPNProtocols: ['http/1.1', 'h2'] }).unref();
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(timeoutMs) });
    return /EXPIRED|NOT_YET_VALID/.test(String(socket.authorizationError)) ? undefined : socket.authorized;
  } finally {
    hangUp(socket, timeoutMs);
  }
}

async function probe(
  check: Check,
  url: URL,
  isHttp2: boolean | undefined,
  chooseTls: ProbeTlsChooser,
): Promise<HealthVerdict> {
  const { hostname, auth } = urlToHttpOptions(url);
  const target = {
    host: hostname as string,
    port: check.port ?? (parseUrlPort(url.href) as number),
    timeoutMs: durationMs(check.timeout ?? `${CHECK_TIMEOUT_MS}ms`, 'timeout'),
    headers: {
      'user-agent': 'muster-health-check',
      ...unsampledHeaders(),
      ...(auth && { authorization: `Basic ${Buffer.from(auth).toString('base64')}` }),
      ...check.headers,
    },
  };
  const { http, grpc } = check as { http?: string; grpc?: true | string };
  if (http === undefined && grpc === undefined) return probeTcp(target);

  const tls = (check.tls ?? TLS_SCHEMES.test(url.protocol)) ? await chooseTls(target) : undefined;
  if (http !== undefined) return probeHttp({ ...target, tls }, http, isHttp2);
  return probeGrpc({ ...target, tls }, grpc === true ? undefined : grpc);
}
