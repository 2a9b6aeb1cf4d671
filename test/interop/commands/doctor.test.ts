import assert from 'node:assert/strict';
import { it } from 'node:test';
import { CertificateAuthority } from '../../support/certificates.ts';
import { debianProgram } from '../../support/debian.ts';
import { advanceClock, assertFindings, assertSkipped, runDoctor } from '../../support/doctor.ts';
import { startEtcd } from '../../support/etcd.ts';
import { goProgram } from '../../support/go.ts';
import { freePorts } from '../../support/ports.ts';
import { addUsers, PASSWORD } from '../../support/users.ts';

for (const [name, program] of [
  ['etcd 3.4', debianProgram('etcd')],
  ['etcd 3.7', goProgram('etcd-3.7.5')],
] as const) {
  it(`musterd doctor finds the faults of ${name}, and says what that does not tell`, {
    skip: !program,
  }, async (t) => {
    const etcd = await startEtcd(program as string);
    t.after(() => etcd.stop());
    const env = { MUSTER_ENDPOINTS: etcd.url };
    const open = /^peer-ports: \S+ admits peers without a certificate/;
    const report = await runDoctor(env);
    assertFindings(report, open, /^users: Users are off/);
    for (const check of ['compaction', 'backups']) assertSkipped(report, check, /^etcd does not tell/);
    assert.deepEqual(report.passed, ['members', 'alarms', 'disks', 'instances']);

    await addUsers(etcd.url);
    const later = await runDoctor({ ...env, MUSTER_USER: `shop:${PASSWORD}`, ...advanceClock(2) });
    assertFindings(later, open, /^compaction: .* never been compacted/);
    assert.ok(later.passed.includes('users'));
  });

  it(`musterd doctor learns whom the peer port of ${name} admits`, { skip: !program }, async (t) => {
    const [peers, clients] = [new CertificateAuthority('peers'), new CertificateAuthority('clients')];
    const peer = peers.issue({ name: 'one' });
    const url = `https://127.0.0.1:${await freePorts(1)}`;
    const etcd = await startEtcd(program as string, [
      ...[
        `--listen-peer-urls=${url}`,
        `--initial-advertise-peer-urls=${url}`,
        `--initial-cluster=one=${url}`,
      ],
      ...[
        `--peer-cert-file=${peer.cert}`,
        `--peer-key-file=${peer.key}`,
        `--peer-trusted-ca-file=${peers.cert}`,
      ],
    ]);
    t.after(() => etcd.stop());
    const runAsClient = (authority: CertificateAuthority) => {
      const { cert, key } = authority.issue({ name: 'orders', addresses: [], hosts: [] });
      return runDoctor({ MUSTER_ENDPOINTS: etcd.url, MUSTER_CERT: cert, MUSTER_KEY: key });
    };
    const [apart, shared] = await Promise.all([runAsClient(clients), runAsClient(peers)]);
    assert.ok(apart.passed.includes('peer-ports'), JSON.stringify(apart));
    assertFindings(shared, /^peer-ports: \S+ admits the client's certificate/, /^users: /);
  });
}
