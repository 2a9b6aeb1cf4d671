import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import type { Logger } from '@muster/daemon/logger';
import { temporaryDirectory } from '../../../../test/support/at-exit.ts';
import { CertificateAuthority } from '../../../../test/support/certificates.ts';
import { startOf } from '../../../../test/support/member-config.ts';
import { openTls } from './tls-identities.ts';

const root = new CertificateAuthority('root');
const namesake = new CertificateAuthority('root');
const other = new CertificateAuthority('other');
const services = new CertificateAuthority('services', { by: root });
const members = new CertificateAuthority('members', { by: root });
const { cert, key } = root.issue({ name: 'member' });

/** Every call writes a file of another name. */
function writeBundle(authorities: readonly CertificateAuthority[]): string {
  const path = join(temporaryDirectory('bundle'), 'ca.pem');
  writeFileSync(path, authorities.map((each) => readFileSync(each.cert, 'utf8')).join(''));
  return path;
}

async function warns(
  clients: CertificateAuthority[],
  peers: CertificateAuthority[],
  ...flags: string[]
): Promise<boolean> {
  const config = startOf(flags, {
    ETCD_LISTEN_CLIENT_URLS: 'https://127.0.0.1:1',
    ETCD_ADVERTISE_CLIENT_URLS: 'https://127.0.0.1:1',
    ETCD_CERT_FILE: cert,
    ETCD_KEY_FILE: key,
    ETCD_TRUSTED_CA_FILE: writeBundle(clients),
    ETCD_LISTEN_PEER_URLS: 'https://127.0.0.1:2',
    ETCD_PEER_CERT_FILE: cert,
    ETCD_PEER_KEY_FILE: key,
    ETCD_PEER_TRUSTED_CA_FILE: writeBundle(peers),
  });
  const warnings: unknown[] = [];
  await openTls(config, { warn: (...args: unknown[]) => warnings.push(...args) } as unknown as Logger);
  return /any client's certificate passes as a peer's/.test(warnings.join());
}

describe("the warning that a client's certificate passes as a peer's", () => {
  it('is given for one authority, whatever its file is called and whatever else is in it', async () => {
    assert.ok(await warns([root], [root]));
    assert.ok(await warns([other, root], [namesake, root]));
  });

  it("is given for an intermediate authority under the peers' root", async () => {
    assert.ok(await warns([services], [root]));
    assert.ok(await warns([services, root], [members, root]));
  });

  it('is given if only the names of clients are restricted', async () => {
    assert.ok(await warns([root], [root], '--client-cert-allowed-cn=orders'));
  });

  it('is not given for separate authorities, even of the same name', async () => {
    assert.ok(!(await warns([root], [other])));
    assert.ok(!(await warns([services, root], [namesake])));
  });

  it('is not given if peers need certain names', async () => {
    assert.ok(!(await warns([root], [root], '--peer-cert-allowed-cn=member')));
    assert.ok(!(await warns([root], [root], '--peer-cert-allowed-hostname=member.example')));
  });
});
