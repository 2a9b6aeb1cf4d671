import { X509Certificate } from 'node:crypto';
import { orElse } from '@muster/base';
import type { Logger } from '../../core/events.ts';
import type { Tls } from '../process/environment.ts';
import { detached } from '../process/trace-context.ts';
import { createClientTransport } from './client-transport.ts';

const CHECK_MS = 5000;
const DAY_MS = 86_400_000;

/**
 * Warns daily in the last 28 days of the client's certificate, or in the last tenth of a short life. It shows a renewed certificate to
 * the members, which would otherwise go on reporting that of the open connections. Returns the timer that does so.
 */
export function monitorCertificate(readTls: () => Tls, endpoints: readonly string[], logger: Logger) {
  let { cert } = readTls();
  let dueMs = 0;
  const check = () => {
    const tls = readTls();
    if (String(tls.cert) !== String(cert)) {
      cert = tls.cert;
      dueMs = 0;
      void showCertificate(tls, endpoints);
    }
    const nowMs = Date.now();
    const parsed = nowMs >= dueMs && orElse(() => new X509Certificate(cert ?? ''), undefined);
    if (!parsed) return;
    const toMs = Date.parse(parsed.validTo);
    dueMs = toMs - Math.min(28 * DAY_MS, (toMs - Date.parse(parsed.validFrom)) / 10);
    if (nowMs < dueMs) return;
    dueMs = nowMs + DAY_MS;
    const end = `${nowMs < toMs ? 'expires' : 'expired'} at ${new Date(toMs).toISOString()}`;
    logger.warn(`Muster: the certificate ${parsed.subject} ${end}. Renew it: musterd cert renew`);
  };
  if (cert === undefined) return undefined;
  check();
  return detached(() => setInterval(check, CHECK_MS)).unref();
}

async function showCertificate(tls: Tls, endpoints: readonly string[]): Promise<void> {
  const transport = createClientTransport(tls);
  const get = { method: 'GET', headers: {}, signal: AbortSignal.timeout(CHECK_MS) } as const;
  await Promise.allSettled(endpoints.map((url) => transport.request({ ...get, url: `${url}/version` })));
  await transport.close();
}
