/** A member also advertises a URL without TLS. Clients that were given only TLS endpoints must not use it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { utf8 } from '@muster/base';
import { connectEtcd } from '@muster/etcd-client';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERCTL, SERVER } from '../../support/programs.ts';

const ca = new CertificateAuthority();
const [port, peerPort, plainPort] = await freePorts(3);
const secure = `https://127.0.0.1:${port}`;
const remote = connectEtcd({ endpoints: [secure], tls: { ca: readFileSync(ca.cert) } });
let member: Child;

before(async () => {
  const { cert, key } = ca.issue({ name: 'server' });
  const urls = `http://127.0.0.1:${plainPort},${secure}`;
  member = new Child(process.execPath, [
    SERVER,
    `--data-dir=${join(temporaryDirectory('downgrade'), 'data')}`,
    `--listen-client-urls=${urls}`,
    `--advertise-client-urls=${urls}`,
    `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
    `--cert-file=${cert}`,
    `--key-file=${key}`,
  ]);
  await member.ready(() => remote.api.range({ key: utf8('k') }), 120_000);
});
after(async () => {
  remote.close();
  await member.stop('SIGKILL');
});

test('refreshing the endpoints does not add one without TLS', async () => {
  assert.deepEqual(await remote.sync(), [secure]);
});

test('musterctl --cluster does not use a URL without TLS', async (t) => {
  const flags = [`--endpoints=${secure}`, `--cacert=${ca.cert}`];
  const musterctl = new Child(MUSTERCTL, [...flags, 'endpoint', 'health', '--cluster']);
  t.after(() => musterctl.stop());
  await musterctl.exited;
  assert.match(musterctl.output, /^https:\S+ is healthy.*\n$/);
});
