/** The last release's examples of moving from etcd, and of restoring by hand. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { skipWithout } from '../../../support/debian.ts';
import { makeMember, startMuster } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';
import { until } from '../../../support/until.ts';
import { Examples, substitute } from './examples.ts';
import { Terminal } from './terminal.ts';

const MOVING = 'docs/operating/moving-from-etcd.md';
const skip = skipWithout('etcd', 'etcdctl');
const examples = new Examples(import.meta.filename);
const terminal = new Terminal();
after(() => terminal[Symbol.asyncDispose]());

const [former, present] = [new CertificateAuthority('old'), new CertificateAuthority('new')];
const [old, admin] = [former.issue({ name: 'old' }), present.issue({ name: 'admin' })];
const [oldPort, oldPeerPort] = await freePorts(2);
const oldUrl = `https://127.0.0.1:${oldPort}`;
const OLD_LOGIN = `ETCDCTL_CACERT=${former.cert} ETCDCTL_CERT=${old.cert} ETCDCTL_KEY=${old.key}`;
const putAtEtcd = (key: string, value: string) =>
  terminal.run(`${OLD_LOGIN} etcdctl --endpoints ${oldUrl} put ${key} ${value}`);

async function startOldCluster() {
  const etcd = terminal.start(`exec etcd --data-dir etcd-${crypto.randomUUID()} --unsafe-no-fsync \
    --listen-client-urls ${oldUrl} --advertise-client-urls ${oldUrl} --listen-peer-urls http://127.0.0.1:${oldPeerPort} \
    --initial-advertise-peer-urls http://127.0.0.1:${oldPeerPort} --initial-cluster default=http://127.0.0.1:${oldPeerPort} \
    --cert-file ${old.cert} --key-file ${old.key} --trusted-ca-file ${former.cert} --client-cert-auth`);
  await etcd.ready(() => putAtEtcd('config/before', 'one'));
  return etcd;
}

test('a mirror copies the keys of a prefix, and then their changes', { skip }, async (t) => {
  const etcd = await startOldCluster();
  const flags = [`--cert-file=${admin.cert}`, `--key-file=${admin.key}`, `--trusted-ca-file=${present.cert}`];
  const cluster = await startMuster(1, { clientScheme: 'https', flags: [...flags, '--client-cert-auth'] });
  t.after(() => Promise.all([cluster.close(), etcd.stop('SIGKILL')]));
  await putAtEtcd('other', 'stays');

  const mirror = terminal.start(
    examples.take(MOVING, 'make-mirror', {
      'https://old:2379': oldUrl,
      'https://new:2379': String(cluster.endpoints),
      'old-ca.pem': former.cert,
      'old.pem': old.cert,
      'old-key.pem': old.key,
      'ca.pem': present.cert,
      'admin.pem': admin.cert,
      'admin-key.pem': admin.key,
    }),
  );
  const get = `musterd ctl --endpoints ${cluster.endpoints} --cacert ${present.cert} --cert ${admin.cert} --key ${admin.key} get`;
  await mirror.ready(async () =>
    assert.equal(await terminal.run(`${get} config/before`), 'config/before\none'),
  );
  await putAtEtcd('config/later', 'two');
  await mirror.ready(async () =>
    assert.equal(await terminal.run(`${get} config/later`), 'config/later\ntwo'),
  );
  assert.equal(await terminal.run(`${get} other`), '');
  await mirror.stop('SIGKILL');
});

test("etcd's snapshot is restored on three members", { skip }, async (t) => {
  const etcd = await startOldCluster();
  const save = examples.take(MOVING, 'snapshot save', {
    'https://10.0.0.11:2379': oldUrl,
    // This etcd is a child of the test, and no unit.
    'sudo systemctl stop etcd': `kill ${etcd.process.pid}`,
  });
  await terminal.run(`export ${OLD_LOGIN}\n${save}`);
  await until(() => etcd.process.exitCode !== null || etcd.process.signalCode !== null);

  const peerUrls = (await freePorts(3)).map((port) => `https://127.0.0.1:${port}`);
  const restore = examples.take('docs/reference/cluster.md', 'snapshot restore', {
    ...Object.fromEntries(peerUrls.map((url, i) => [`https://10.0.0.1${i + 1}:2380`, url])),
    'backup.db': 'etcd.db',
  });
  const members = (await freePorts(3)).map((port, i) =>
    makeMember({
      name: `m${i + 1}`,
      clientUrl: `http://127.0.0.1:${port}`,
      peerUrl: peerUrls[i] as string,
      dataDir: join(terminal.cwd, `m${i + 1}`),
      initialCluster: peerUrls.map((url, j) => `m${j + 1}=${url}`).join(),
      flags: [
        '--initial-cluster-token=restore-1',
        `--peer-cert-file=${admin.cert}`,
        `--peer-key-file=${admin.key}`,
        `--peer-trusted-ca-file=${present.cert}`,
      ],
      env: {},
    }),
  );
  t.after(() => Promise.all(members.map((member) => member.stop('SIGKILL'))));
  for (const { name, dataDir, peerUrl } of members) {
    const onThisHost = {
      '--name m1': `--name ${name}`,
      '/var/lib/muster': dataDir,
      [`peer-urls ${peerUrls[0]}`]: `peer-urls ${peerUrl}`,
    };
    await terminal.run(substitute(restore, onThisHost));
  }

  await Promise.all(members.map((member) => member.start()));
  for (const { clientUrl } of members)
    assert.equal(
      await terminal.run(`musterd ctl --endpoints ${clientUrl} get config/before`),
      'config/before\none',
    );
});

test('no example is left out', { skip }, () => examples.assertAllTaken());
