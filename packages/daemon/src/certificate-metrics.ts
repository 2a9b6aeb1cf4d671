import { utf8, waitAtMost } from '@muster/base';
import type { TlsIdentity } from '@muster/http-server';
import type { Registry, ServiceQuery } from '@muster/registry';

export type TlsPorts = { readonly [Port in 'client' | 'peer']?: TlsIdentity | undefined };

const NAME = 'muster_certificate_expiry_timestamp_seconds';
const HEAD = `# HELP ${NAME} When a certificate or a revocation list expires.\n# TYPE ${NAME} gauge\n`;
const COUNT = 'muster_certificate_clients';
const COUNT_HEAD = `# HELP ${COUNT} Users whose certificates are listed. It is absent for a login that may not see them.\n# TYPE ${COUNT} gauge\n`;
const PATIENCE_MS = 2000;

/** Returns Prometheus text. Clients' certificates name services, so they are only for a `reader` who may read all of those. */
export async function formatExpiries(ports: TlsPorts, registry: Registry, reader?: Partial<ServiceQuery>) {
  const isAsked = reader !== undefined && ports.client?.policy.requireCertificate === true;
  const mayRead = isAsked && (await mayReadAllServices(registry, reader));
  const samples = new Map<string, number>();
  for (const [port, identity] of Object.entries(ports)) {
    const dates = identity?.listDates(port === 'client' && mayRead) ?? [];
    for (const { kind, subject, toMs } of dates.filter(({ toMs }) => Number.isFinite(toMs))) {
      const series = `${NAME}{port="${port}",kind="${kind}",subject="${subject.replace(/["\\\n]/g, '?')}"}`;
      samples.set(series, Math.min(toMs / 1000, samples.get(series) ?? Infinity));
    }
  }

  const lines = [...samples].map(([series, seconds]) => `${series} ${seconds}\n`);
  const clients = lines.filter((line) => /,kind="\w*client"/.test(line));
  return utf8(HEAD + lines.join('') + (mayRead ? `${COUNT_HEAD}${COUNT} ${clients.length}\n` : ''));
}

async function mayReadAllServices(
  { cache, context }: Registry,
  reader: Partial<ServiceQuery>,
): Promise<boolean> {
  // No namespace can have this name, so only a permission for all namespaces covers it.
  const isPermitted = cache.checkAccess({ ...reader, ns: '-', service: '*' }).then(
    () => true,
    () => false,
  );
  return (await waitAtMost(context.clock, PATIENCE_MS, isPermitted)) ?? false;
}
