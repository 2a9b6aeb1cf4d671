/** Implements `--discovery-srv`, which reads a new cluster's members from DNS. */
import { lookup, resolveSrv } from 'node:dns/promises';
import { withoutBrackets } from '@muster/base';
import { StartRefused } from '@muster/process';
import type { Config } from './config.ts';

/** The DNS queries that discovery needs. */
export type Resolver = {
  /** Rejects when there are no such records. */
  srv(name: string): Promise<readonly { readonly name: string; readonly port: number }[]>;
  /** One address of a host. */
  address(host: string): Promise<string>;
};

const DNS: Resolver = { srv: resolveSrv, address: async (host) => (await lookup(host)).address };

/**
 * Fills in the initial cluster from the records `_etcd-server-ssl._tcp.<domain>` and `_etcd-server._tcp.<domain>`, with
 * `--discovery-srv-name` appended to the service. This member is recognised by the address and port of its advertised
 * peer URL. The others are numbered, as in etcd.
 */
export async function discovered(config: Config, dns: Resolver = DNS): Promise<Config> {
  const { discoverySrv } = config;
  if (discoverySrv === undefined) return config;
  const suffix = discoverySrv.name === '' ? '' : `-${discoverySrv.name}`;
  const own = new Set(await Promise.all(config.advertisePeerUrls.map((url) => resolveLocation(url, dns))));
  const initialCluster = new Map<string, readonly string[]>();
  const problems: string[] = [];
  let number = 0;
  for (const [scheme, service] of [
    ['https', `etcd-server-ssl${suffix}`],
    ['http', `etcd-server${suffix}`],
  ] as const) {
    const record = `_${service}._tcp.${discoverySrv.domain}`;
    try {
      for (const { name, port } of await dns.srv(record)) {
        const url = `${scheme}://${name.replace(/\.$/, '')}:${port}`;
        const member = own.has(await resolveLocation(url, dns)) ? config.name : String(number++);
        initialCluster.set(member, [...(initialCluster.get(member) ?? []), url].sort());
      }
    } catch (error) {
      problems.push(`${record}: ${(error as NodeJS.ErrnoException).code ?? String(error)}`);
    }
  }
  if (initialCluster.size === 0) {
    throw new StartRefused(`error setting up initial cluster: no SRV records (${problems.join(', ')})`);
  }
  return { ...config, initialCluster };
}

/** Resolves a URL to scheme, address and port. A host that does not resolve is kept. */
async function resolveLocation(url: string, dns: Resolver): Promise<string> {
  const { protocol, hostname, port } = new URL(url);
  const address = await dns.address(withoutBrackets(hostname)).catch(() => hostname);
  return `${protocol}${address}:${port}`;
}
