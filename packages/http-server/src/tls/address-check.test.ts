import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { CertificateAuthority } from '../../../../test/support/certificates.ts';
import { AddressCheck } from './address-check.ts';

const authority = new CertificateAuthority();
const issue = (addresses: readonly string[], hosts: readonly string[]) =>
  new X509Certificate(readFileSync(authority.issue({ name: 'peer', addresses, hosts }).cert));
const certificate = issue(['10.0.0.1', 'fe80::1'], ['gone.test', 'one.test', '*.peers.test']);

test('an address matches directly, by a forward lookup or by a reverse lookup', async () => {
  const records: Record<string, string[]> = {
    'one.test': ['10.0.0.2'],
    '10.0.0.3': ['other.test', 'A.peers.test'],
    '10.0.0.4': ['one.test'],
    '10.0.0.5': ['notpeers.test', 'a.one.test'],
  };
  const find = async (key: string) => records[key] ?? Promise.reject(new Error('not found'));
  const check = new AddressCheck({ resolveAddresses: find, resolveNames: find });
  for (const address of ['10.0.0.1', '::ffff:10.0.0.1', 'fe80::1%eth0', '10.0.0.2', '10.0.0.3', '10.0.0.4'])
    assert.equal(await check.findRefusal(certificate, address), undefined, address);
  for (const address of ['10.0.0.5', '10.0.0.6'])
    assert.match((await check.findRefusal(certificate, address)) ?? '', /DNS links no name/, address);
  assert.equal(await check.findRefusal(issue([], []), '10.0.0.6'), undefined, 'there is nothing to compare');
});

test('a silent DNS server costs a bounded number of lookups and does not affect listed addresses', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const answer = Promise.withResolvers<string[]>();
  const resolveAddresses = t.mock.fn(() => answer.promise);
  const check = new AddressCheck({ resolveAddresses, resolveNames: async () => [] });
  const waiting = Array.from({ length: 64 }, (_, i) => check.findRefusal(certificate, `10.0.1.${i % 16}`));
  t.mock.timers.tick(2000);
  for (const reason of await Promise.all(waiting)) assert.match(reason ?? '', /did not answer in time/);
  assert.match((await check.findRefusal(certificate, '10.0.0.2')) ?? '', /too many DNS lookups/);
  assert.equal(await check.findRefusal(certificate, '10.0.0.1'), undefined);
  answer.resolve(['10.0.0.2']);
  await setImmediate();
  assert.equal(resolveAddresses.mock.callCount(), 16);
  assert.equal(await check.findRefusal(certificate, '10.0.0.2'), undefined);
});
