/** Implements the container's health check, using the member's own configuration. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request as plain } from 'node:http';
import { request as secure } from 'node:https';
import type { Config } from '../config/config.ts';

const TIMEOUT_MS = 3_000;

/** Rejects if the member does not respond. */
export async function isReady({ listenMetricsUrls, listenClientUrls, clientTls }: Config): Promise<boolean> {
  // Prefer a metrics URL, which usually needs no client certificate.
  const url = new URL(
    '/readyz',
    (listenMetricsUrls[0] ?? listenClientUrls[0] ?? '').replace(/^unixs?:.*/, ''),
  );
  if (/^(0\.0\.0\.0|\[::\])$/.test(url.hostname))
    url.hostname = url.hostname === '[::]' ? '[::1]' : '127.0.0.1';
  const read = (path: string | undefined) => (path === undefined ? undefined : readFileSync(path));
  const { cert, key } = clientTls?.files ?? {};
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const asked =
    url.protocol === 'https:'
      ? // The member is in this container, and its certificate need not cover the loopback address.
        secure(url, { signal, cert: read(cert), key: read(key), rejectUnauthorized: false })
      : plain(url, { signal });
  asked.end();
  const [answer] = (await once(asked, 'response')) as [IncomingMessage];
  answer.resume();
  return answer.statusCode === 200;
}
