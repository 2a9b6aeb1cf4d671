/** Implements the container's health check, using the member's own configuration. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request as plain } from 'node:http';
import { request as secure } from 'node:https';
import { isIPv6 } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Config } from '../config/config.ts';

const TIMEOUT_MS = 3_000;

/** Rejects with the reason if the member is not ready. */
export async function checkReady(config: Config, env: NodeJS.ProcessEnv): Promise<void> {
  const { clientTls, pages } = config;
  const url = urlOf(config);
  const isSecure = url.protocol === 'https:';
  const { cert, key } = env.MUSTER_CERT
    ? { cert: env.MUSTER_CERT, key: env.MUSTER_KEY }
    : (clientTls?.files ?? {});
  const read = (path: string | undefined) => (path ? readFileSync(path) : undefined);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  // --host-whitelist need not list the loopback address.
  const [host = '*'] = pages.hosts;
  const asked = isSecure
    ? // The member is in this container, and its certificate need not cover the loopback address.
      secure(url, { signal, cert: read(cert), key: read(key), rejectUnauthorized: false })
    : plain(url, { signal, headers: host === '*' ? {} : { host: isIPv6(host) ? `[${host}]` : host } });
  asked.end();
  const [answer] = (await once(asked, 'response').catch(({ code, message }: NodeJS.ErrnoException) => {
    if (signal.aborted) throw new Error(`${url} does not answer within ${TIMEOUT_MS} ms`);
    const isRefused = isSecure && clientTls?.policy.requireCertificate && code !== 'ECONNREFUSED';
    const remedy =
      `. The member may have refused the certificate ${cert}, and then its log says why. Name a certificate for ` +
      'clients in MUSTER_CERT and MUSTER_KEY, or put an http URL first in --listen-metrics-urls';
    throw new Error(`${url}: ${message.trim()}${isRefused ? remedy : ''}`);
  })) as [IncomingMessage];
  const body = await text(answer);
  if (answer.statusCode !== 200) throw new Error(`${url} answers ${answer.statusCode}: ${body.trim()}`);
}

/** Prefers a metrics URL, which usually needs no client certificate. */
function urlOf({ listenMetricsUrls, listenClientUrls }: Config): URL {
  const base = [...listenMetricsUrls, ...listenClientUrls].find((url) => url.startsWith('http'));
  if (base === undefined) {
    throw new Error('the member listens only on Unix sockets: add an http URL to --listen-metrics-urls');
  }
  const url = new URL('/readyz', base);
  if (/^(0\.0\.0\.0|\[::\])$/.test(url.hostname))
    url.hostname = url.hostname === '[::]' ? '[::1]' : '127.0.0.1';
  return url;
}
