/** The SDK's locks and leaders beside those of etcdctl and musterctl: who has one keeps the others out. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { type Client, connect, MusterError } from '@muster/sdk';
import { Child } from '../../support/child.ts';
import { debianProgram } from '../../support/debian.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { MUSTERCTL } from '../../support/programs.ts';

const isLocked = (error: unknown) => error instanceof MusterError && error.code === 'LOCKED';

for (const [name, program] of [
  ['etcdctl', debianProgram('etcdctl')],
  ['musterctl', MUSTERCTL],
] as const) {
  describe(`beside ${name}`, { skip: program === undefined }, () => {
    let cluster: MusterCluster;
    let muster: Client;
    before(async () => {
      cluster = await startMuster(1);
      muster = connect({ endpoints: cluster.endpoints });
    });
    after(async () => {
      await muster?.close();
      await cluster?.close();
    });
    const run = (...args: string[]) =>
      new Child(program as string, [`--endpoints=${cluster.endpoints}`, ...args], {
        env: { ETCDCTL_API: '3' },
      });

    test('a lock', async () => {
      const holder = run('lock', 'invoice/7');
      await holder.ready(async () => assert.match(holder.output, /^invoice\/7\/[0-9a-f]+\n/));
      await assert.rejects(muster.lock('invoice/7', { wait: 0 }), isLocked);
      const turn = muster.lock('invoice/7');
      await holder.stop('SIGINT');
      const lock = await turn;
      const next = run('lock', 'invoice/7', '--', 'echo', 'mine');
      await next.ready(async () => assert.equal((await muster.kv.list('invoice/7/')).items.length, 2));
      assert.equal(next.output, '');
      await lock.release();
      assert.equal(await next.exited, 'exit code 0');
      assert.equal(next.output, 'mine\n');
    });

    test('an election', async () => {
      const first = run('elect', 'report', 'somebody');
      await first.ready(async () => assert.match(first.output, /somebody/));
      const leaders = muster.getHolder('report')[Symbol.asyncIterator]();
      const leader = async () => (await leaders.next()).value?.value;
      assert.equal(await leader(), 'somebody');
      const ours = muster.leader('report', { value: 'this one' }, async ({ fence }) => {
        assert.equal((await muster.getHolder('report'))?.fence, fence);
        const next = run('elect', 'report', 'another');
        await next.ready(async () => assert.equal((await muster.kv.list('report/')).items.length, 2));
        return next;
      });
      // Unless this one is waiting by then, the election has no leader in between.
      await first.ready(async () => assert.equal((await muster.kv.list('report/')).items.length, 2));
      await first.stop('SIGINT');
      assert.equal(await leader(), 'this one');
      const next = (await ours) as Child;
      await next.ready(async () => assert.match(next.output, /another/));
      assert.equal(await leader(), 'another');
      await next.stop('SIGINT');
    });
  });
}

test('musterctl lock holds its lock for as long as its program runs', async (t) => {
  const cluster = await startMuster(1);
  const muster = connect({ endpoints: cluster.endpoints });
  t.after(() => muster.close().then(() => cluster.close()));
  const hold = async (name: string, onTerm: string) => {
    const script = `trap '${onTerm}' TERM; echo pid $$; for i in $(seq 300); do sleep 0.1; done`;
    const args = [`--endpoints=${cluster.endpoints}`, 'lock', '--ttl=3', name, '--', 'sh', '-c', script];
    const child = new Child(MUSTERCTL, args);
    await child.ready(async () => assert.match(child.output, /pid \d+\n/));
    return child;
  };

  await t.test('SIGTERM reaches the program, which may take longer than the TTL to end', async () => {
    const holder = await hold('slow', 'echo ending');
    holder.process.kill('SIGTERM');
    await assert.rejects(muster.lock('slow', { wait: '4s' }), isLocked);
    assert.match(holder.output, /ending/);
    process.kill(Number(/\d+/.exec(holder.output)), 'SIGKILL');
    await (await muster.lock('slow')).release();
  });

  await t.test('a lost lease stops the program and fails the command', async () => {
    const holder = await hold('lost', 'echo ending; exit 0');
    const [key] = (await muster.kv.list('lost/')).items;
    await fetch(`${cluster.endpoints[0]}/v1/leases/${key?.key.split('/')[1]}`, { method: 'DELETE' });
    assert.equal(await holder.exited, 'exit code 1');
    assert.match(holder.output, /ending.*session expired/s);
  });
});
