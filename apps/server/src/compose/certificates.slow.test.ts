import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { describe, it } from 'node:test';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import { createAuthority, createSelfSigned, issueCertificate } from './certificates.ts';

const NOW = Date.UTC(2026, 0, 15, 12);

describe('a self-signed certificate', () => {
  it('is one that OpenSSL reads, fits its key, and names the hosts', async () => {
    const hosts = ['localhost', '10.1.2.3', '::1', '2001:db8::ff00:42:8329', 'a.example'];
    const { cert, key } = await createSelfSigned(hosts, 365);
    const certificate = new X509Certificate(cert);
    createSecureContext({ cert, key });
    assert.ok(certificate.verify(certificate.publicKey));
    assert.equal(certificate.ca, false);
    for (const host of ['localhost', 'a.example']) assert.equal(certificate.checkHost(host), host);
    for (const ip of ['10.1.2.3', '::1', '2001:db8::ff00:42:8329']) assert.ok(certificate.checkIP(ip), ip);
    assert.equal(certificate.checkIP('10.1.2.4'), undefined);
    assert.deepEqual(certificate.keyUsage, ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);
    assert.equal(certificate.subject, 'O=muster');
  });

  it('is valid from a day ago for as many years as asked for, past 2049 too', async (t) => {
    t.mock.timers.enable({ apis: ['Date'], now: NOW });
    for (const years of [1, 10, 40]) {
      const { validFromDate, validToDate } = new X509Certificate(
        (await createSelfSigned(['x'], years * 365)).cert,
      );
      assert.equal(validFromDate.getTime(), NOW - 86_400_000);
      assert.equal(validToDate.getTime(), NOW + years * 365 * 86_400_000);
    }
  });

  it('has a number of its own', async () => {
    const pairs = await Promise.all(Array.from({ length: 20 }, () => createSelfSigned(['x'], 1)));
    const serials = new Set(pairs.map(({ cert }) => new X509Certificate(cert).serialNumber));
    assert.equal(serials.size, 20);
  });
});

describe("a client's certificate", async () => {
  const authority = await createAuthority('test');
  const issue = async (user: string) =>
    new X509Certificate((await issueCertificate(authority, 'client', user, 1)).cert);

  it("serves under its service's name, and neither as another service nor as a host", async () => {
    const names = {
      orders: 'orders.muster',
      Orders: '_4frders.muster',
      'orders.muster': 'orders_2emuster.muster',
      orders_2emuster: 'orders_5f2emuster.muster',
      'staging/orders': 'orders.staging.ns.muster',
      'orders.staging.ns': 'orders_2estaging_2ens.muster',
      localhost: 'localhost.muster',
      '127.0.0.1': '127_2e0_2e0_2e1.muster',
      'gateway.example': 'gateway_2eexample.muster',
    };
    const hosts = [...new Set(Object.entries(names).flat())];
    for (const [user, name] of Object.entries(names)) {
      const certificate = await issue(user);
      assert.deepEqual(
        hosts.filter((host) => !checkServerIdentity(host, certificate.toLegacyObject())),
        [name],
      );
      assert.deepEqual(
        hosts.filter((host) => certificate.checkHost(host)),
        [name],
      );
    }
  });

  it('cannot serve if no service can have its user', async () => {
    for (const user of ['admin', 'root', 'ann@example.com', 'default/orders'])
      assert.deepEqual((await issue(user)).keyUsage, ['1.3.6.1.5.5.7.3.2'], user);
  });
});
