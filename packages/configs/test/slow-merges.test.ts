/** The merges of a large value for many namespaces can take longer than a change waits for a silent reader. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '@muster/base';
import { SimCluster } from '../../member/test/sim-cluster.ts';
import { PATIENCE_MS } from '../src/rollouts/waits.ts';
import { inlineWorker } from './inline-worker.ts';
import { OWN, startServer, toId } from './servers.ts';

test('a change waits for the answer of a reader whose value is still being merged', async () => {
  const cluster = new SimCluster(1, 1);
  const member = await cluster.elect();
  const { configs, set, wait } = startServer(cluster, member, undefined, {
    async run(requester, task, ...args) {
      if (task === 'merge') await sleep(member.clock, 4 * PATIENCE_MS.silent);
      return (await inlineWorker.run(requester, task, ...args)) as never;
    },
  });
  await set('orders', '{"rate":1}');
  await set('orders@prod', '{"own":1}');

  const follower = configs.following.follow(
    { names: ['orders'], ns: 'prod', reader: { id: 'reader', instances: [] } },
    {
      call: () => OWN,
      hasRoom: () => true,
      end: (error) => assert.fail(error),
      tell({ step, tag, value }) {
        const consent = step === 'offer' ? 'accepted' : 'taken';
        const state = value.json?.includes('rate') ? consent : 'refused';
        member.clock.defer(() => follower.answer({ tag, state }));
      },
    },
  );
  await wait(follower.start());
  await wait(sleep(member.clock, 5 * PATIENCE_MS.silent));

  const options = { now: true, wait: { until: 'done', ms: 100_000 } } as const;
  const change = (text: string) =>
    wait(configs.set({ ...toId('orders'), format: 'json', text }, options, OWN));
  assert.equal((await change('{"speed":2}')).state, 'refused');
  const { state, readers } = await change('{"rate":2}');
  assert.deepEqual([state, readers.taken], ['promoted', 1]);
});
