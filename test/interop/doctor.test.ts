import assert from 'node:assert/strict';
import { it } from 'node:test';
import { debianProgram } from '../support/debian.ts';
import { advanceClock, assertFindings, assertSkipped, runDoctor } from '../support/doctor.ts';
import { startEtcd } from '../support/etcd.ts';
import { goProgram } from '../support/go.ts';
import { addUsers, PASSWORD } from '../support/users.ts';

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
}
