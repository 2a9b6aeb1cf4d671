import assert from 'node:assert/strict';
import { copyFileSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { Logger } from '@muster/daemon/logger';
import { NodeClock } from '@muster/process';
import { CertificateAuthority } from '../../../test/support/certificates.ts';
import { readCommandLine } from './flags.ts';
import { UpstreamEtcd } from './upstream.ts';

test('renewed authorities are used while the key file is unusable', async (t) => {
  const [old, next] = [new CertificateAuthority(), new CertificateAuthority()];
  const { cert, key } = old.issue({ name: 'gateway' });
  const formerKey = readFileSync(key);
  const flags = [`--cacert=${old.cert}`, `--cert=${cert}`, `--key=${key}`, '--dial-timeout=1ms'];
  const line = readCommandLine(['--endpoints=https://127.0.0.1:1', ...flags], {});
  assert.ok(line.action === 'run');
  const log = { debug() {}, info() {}, warn() {} } as unknown as Logger;
  const upstream = new UpstreamEtcd(line.values, new NodeClock(), log);
  t.after(() => upstream.close());
  const renewals = t.mock.method(upstream.remote, 'renewTls').mock;
  copyFileSync(next.issue({ name: 'other' }).key, key);
  copyFileSync(next.cert, old.cert);
  await upstream.poll();
  const used = renewals.calls.findLast(({ error }) => error === undefined)?.arguments[0];
  assert.deepEqual([used?.ca, used?.key], [readFileSync(next.cert), formerKey]);
});

test('a gateway that uses TLS sends no call, and so no login, to a URL without it', async (t) => {
  const line = readCommandLine(
    ['--endpoints=https://127.0.0.1:1', '--user=ann:pw', '--dial-timeout=1ms'],
    {},
  );
  assert.ok(line.action === 'run');
  const log = { debug() {}, info() {}, warn() {} } as unknown as Logger;
  const upstream = new UpstreamEtcd(line.values, new NodeClock(), log);
  t.after(() => upstream.close());
  const { mock } = t.mock.method(upstream.remote, 'direct');
  assert.equal(await upstream.probe('http://127.0.0.1:2'), undefined);
  assert.equal(await upstream.probe('https://127.0.0.1:2'), false);
  assert.equal(mock.callCount(), 1);
});

for (const [version, warnings] of [
  ['3.4.23', 1],
  ['3.5.21', 1],
  ['3.7.4', 0],
] as const) {
  test(`etcd ${version} causes ${warnings} warnings about its checks of permissions`, async (t) => {
    const line = readCommandLine(['--endpoints=http://127.0.0.1:1'], {});
    assert.ok(line.action === 'run');
    const warned: string[] = [];
    const log = { debug() {}, info() {}, warn: (_: object, text: string) => warned.push(text) };
    const upstream = new UpstreamEtcd(line.values, new NodeClock(), log as unknown as Logger);
    t.after(() => upstream.close());
    t.mock.method(upstream.remote.api, 'status', async () => ({ version, header: {} }));
    await upstream.poll();
    await upstream.poll();
    assert.equal(warned.filter((text) => text.includes('upgrade etcd')).length, warnings);
  });
}
