import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codeOf } from './auth-harness.ts';
import { put, SimCluster } from './sim-cluster.ts';
import { systemError } from './sim-ports.ts';

for (const [cause, expected] of [
  ['EIO', 'DISK_FAILED'],
  ['EROFS', 'DISK_FAILED'],
  ['EMFILE', 'TOO_MANY_OPEN_FILES'],
] as const) {
  test(`a member that cannot write because of ${cause} does not say that its disk is full`, async () => {
    const cluster = new SimCluster(1, 6, { engineBacklogBytesMax: 20_000 });
    const m = await cluster.elect();
    const failure = new Error('cannot write', { cause: systemError(cause) });
    m.disk.engine.flush = (done) => cluster.clock.defer(() => done(failure));
    let outcome = 'ok';
    for (let i = 0; i < 200 && outcome === 'ok'; i++)
      outcome = await cluster.wait(codeOf(put(m, `k${i}`, 'x'.repeat(100))));
    assert.equal(outcome, expected);
  });
}
