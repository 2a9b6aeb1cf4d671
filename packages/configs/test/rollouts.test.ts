/** Changes on a simulated member, with readers that answer at once. `test/tools/sim/configs` tries them under faults. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '@muster/base';
import { CALLER_RETURN_MS, toRolloutExitStatus } from '@muster/contract';
import type { ChangeOptions } from '../src/index.ts';
import { OWN, type Server, startAlone, startServer, toId } from './servers.ts';

const DONE = { wait: { until: 'done', ms: 100_000 } } as const;
const OFFERED = { wait: { until: 'offered', ms: 0 } } as const;

/** Adds a reader that needs a `rate`. The result has the values that it takes. */
async function addReader({ configs, wait, member }: Server, id: string, path = 'orders') {
  const { name, ...place } = toId(path);
  const taken: (string | undefined)[] = [];
  const follower = configs.following.follow(
    { ...place, names: name.split(','), reader: { id, instances: [] } },
    {
      call: () => OWN,
      hasRoom: () => true,
      end: (error) => assert.fail(error),
      tell({ step, tag, value }) {
        const isValid = value.json?.includes('rate');
        if (step === 'take' && value.json !== taken.at(-1)) taken.push(value.json);

        const consent = step === 'offer' ? 'accepted' : 'taken';
        const answer = { tag, state: isValid ? consent : 'refused', ignored: ['newChekout'] } as const;
        member.clock.defer(() => follower.answer(answer));
      },
    },
  );
  await wait(follower.start());
  return taken;
}

function set({ configs, wait }: Server, path: string, text: string, options: ChangeOptions = DONE) {
  return wait(configs.set({ ...toId(path), format: 'json', text }, options, OWN));
}

async function startWithValue(): Promise<Server> {
  const server = await startAlone();
  await set(server, 'orders', '{"rate":1}');
  return server;
}

test('a change costs as many entries in the log with 100 readers as with 10', async () => {
  const countEntries = async (readers: number) => {
    const server = await startWithValue();
    for (let at = 0; at < readers; at++) await addReader(server, `r${at}`);

    // The event of a change is written a moment after it.
    const readIndex = async () => {
      await server.wait(sleep(server.member.clock, 2000));
      return (await server.wait(server.api.status(OWN))).raftIndex;
    };
    const before = await readIndex();
    assert.equal((await set(server, 'orders', '{"rate":2}')).readers.taken, readers);
    return (await readIndex()) - before;
  };
  assert.equal(await countEntries(100), await countEntries(10));
});

test('the first change of a fresh store waits for nobody, and one after a restart waits for the readers', async () => {
  const first = await startAlone();
  const { clock } = first.member;
  const startMs = clock.nowMs();
  assert.equal(toRolloutExitStatus(await set(first, 'orders', '{"rate":1}')), 0);
  assert.ok(clock.nowMs() - startMs < 200);

  first.stop();
  const second = startServer(first.cluster, first.member);
  const changing = set(second, 'orders', '{}', {
    now: true,
    wait: { until: 'done', ms: CALLER_RETURN_MS / 2 },
  });
  const { id, state } = await changing;
  assert.equal(state, 'offered');

  await addReader(second, 'late');
  const query = { id, wait: { ms: 10_000, knows: () => true } };
  assert.equal((await second.wait(second.configs.getRollout(toId('orders'), query, OWN))).state, 'refused');
});

test('a deletion is offered, and a new field that no reader keeps is named', async () => {
  const server = await startWithValue();
  await addReader(server, 'a');
  assert.equal((await server.wait(server.configs.delete(toId('orders'), DONE, OWN))).state, 'refused');

  const { state, ignored } = await set(server, 'orders', '{"rate":1,"newChekout":true}');
  assert.deepEqual([state, ignored], ['promoted', ['newChekout']]);
});

test('a change waits for one that shares its readers, unless it has now', async () => {
  const server = await startWithValue();
  const taken = await addReader(server, 'a', 'shared,orders');
  await set(server, 'shared', '{"size":1}', { every: '1h' });

  const waiting = await set(server, 'orders', '{"rate":2}', { wait: { until: 'done', ms: 60_000 } });
  assert.match(waiting.reason ?? '', /^waiting for another change/);

  const urgent = await set(server, 'orders', '{"rate":3}', { now: true, ...DONE });
  assert.deepEqual([toRolloutExitStatus(urgent), urgent.replaces], [0, [waiting.id]]);
  assert.ok(!taken.some((json) => json?.includes('"rate":2')));
});

test('a direct write ends the change of its layer', async () => {
  const server = await startWithValue();
  const taken = await addReader(server, 'a');
  const { id } = await set(server, 'orders', '{"rate":2}', { every: '1h' });
  await server.put('config/orders', '{"rate":3}');

  const query = { id, wait: { ms: 10_000, knows: () => true } };
  const { state, done } = await server.wait(server.configs.getRollout(toId('orders'), query, OWN));
  assert.deepEqual([state, done, taken.at(-1)], ['replaced', true, '{"rate":3}']);
});

test('a change that has ended cannot be ended otherwise, and belongs only to its layers', async () => {
  const server = await startWithValue();
  const { configs, wait } = server;
  await addReader(server, 'a');
  const { id } = await set(server, 'orders', '{"rate":2}', { every: '1h', ...OFFERED });

  const planned = await wait(configs.rollback(toId('orders'), undefined, { dryRun: true }, OWN));
  assert.deepEqual([planned.state, planned.replaces], ['planned', [id]]);
  await assert.rejects(wait(configs.getRollout(toId('other'), { id }, OWN)), { code: 'NOT_FOUND' });

  const end = (state: 'promoted' | 'rolled-back') =>
    wait(configs.endRollout(toId('orders'), { state }, DONE, OWN));
  assert.equal((await end('rolled-back')).done, true);
  await assert.rejects(end('promoted'), { code: 'CONFLICT' });
});

test('a write that changes nothing fails while a reader refuses the value', async () => {
  const server = await startWithValue();
  await addReader(server, 'a');
  await set(server, 'orders', '{}', { force: true, ...DONE });

  const again = await set(server, 'orders', '{}');
  assert.deepEqual([again.state, again.readers.refused, toRolloutExitStatus(again)], ['unchanged', 1, 1]);
});
