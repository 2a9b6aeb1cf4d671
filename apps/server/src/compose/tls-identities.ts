/** Loads the certificates of the client port and the peer port. */
import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { orElse, withoutBrackets } from '@muster/base';
import type { Logger } from '@muster/daemon/logger';
import { TlsIdentity } from '@muster/http-server';
import type { Config } from '../config/config.ts';
import type { TlsConfig } from '../config/config-tls.ts';

/** Reads the files, and makes those that `--auto-tls` asks for. A port without TLS gets `undefined`. Rejects with `StartRefused`. */
export async function openTls(config: Config, logger: Logger) {
  const { clientTls, peerTls } = config;
  const clientUrls = [
    ...config.listenClientUrls,
    ...config.listenClientHttpUrls,
    ...config.listenMetricsUrls,
  ];
  const client = clientTls && (await open('client', clientTls, clientUrls, config.dataDir, logger));
  const peer = peerTls && (await open('peer', peerTls, config.listenPeerUrls, config.dataDir, logger));
  if (client && peer?.admitsClientsFrom(client)) {
    logger.warn(
      "any client's certificate passes as a peer's, and a peer can write anything: give --peer-trusted-ca-file an " +
        'authority that signs only for members, or list the members in --peer-cert-allowed-cn',
    );
  }
  return { client, peer };
}

async function open(
  port: 'client' | 'peer',
  tls: TlsConfig,
  urls: readonly string[],
  dataDir: string,
  log: Logger,
): Promise<TlsIdentity> {
  const { selfSignedYears: years, policy } = tls;
  const hosts = urls
    .filter((url) => url.startsWith('https:'))
    .map((url) => withoutBrackets(new URL(url).hostname));
  const made =
    years === undefined ? {} : await ensureCertificate(join(dataDir, 'fixtures', port), hosts, years);
  return new TlsIdentity({ name: `${port} port`, files: { ...tls.files, ...made }, policy, log });
}

/** Generates a self-signed certificate, and returns its files. As in etcd, later starts reuse it, unless it has expired. */
export async function ensureCertificate(directory: string, hosts: readonly string[], years: number) {
  const files = { cert: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };
  if (isUsable(files.cert) && existsSync(files.key)) return files;
  const { createSelfSigned } = await import('./certificates.ts');
  const { cert, key } = await createSelfSigned([...hosts, 'localhost'], years * 365);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  writeFileSync(files.key, key, { mode: 0o600 });
  writeFileSync(files.cert, cert);
  return files;
}

function isUsable(path: string): boolean {
  return orElse(() => Date.parse(new X509Certificate(readFileSync(path)).validTo) > Date.now(), false);
}
