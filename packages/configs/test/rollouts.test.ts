/** Changes on a simulated member, with readers that answer at once. `test/tools/sim/configs` tries them under faults. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { sleep } from '@muster/base';
import { CALLER_RETURN_MS, toRolloutExitStatus } from '@muster/contract';
import type { ChangeOptions } from '../src/index.ts';
import { inlineWorker } from './inline-worker.ts';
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

describe('a patch', () => {
  const patch = ({ configs }: Server, body: string, options: ChangeOptions = {}) =>
    configs.patch(toId('orders'), body, { ...DONE, every: 1, ...options }, OWN);

  test('waits for the others of its layer, and has nothing of one that was refused', async () => {
    const server = await startWithValue();
    await addReader(server, 'a');

    const bodies = ['{"a":12345678901234567890}', '{"rate":null,"b":1}', '[{"path":"c.d","value":"3"}]'];
    const ends = await server.wait(Promise.all(bodies.map((body) => patch(server, body))));

    assert.deepEqual(
      ends.map((end) => toRolloutExitStatus(end)),
      [0, 6, 0],
    );
    assert.equal(
      (await server.get('orders'))?.replaceAll(/\s/g, ''),
      '{"rate":1,"a":12345678901234567890,"c":{"d":3}}',
    );
  });

  test('keeps a change that was promoted while the worker had its text', async (t) => {
    const server = await startWithValue();
    const { run } = inlineWorker;
    const overtake: typeof run = (requester, task, ...args) => {
      if (task !== 'patch') return run(requester, task, ...args);

      mock.restore();
      const newer = { ...toId('orders'), format: 'json', text: '{"rate":2}' } as const;
      return server.configs.set(newer, DONE, OWN).then(() => run(requester, task, ...args));
    };
    const { mock } = t.mock.method(inlineWorker, 'run', overtake);

    await server.wait(patch(server, '{"on":true}'));
    assert.deepEqual(JSON.parse((await server.get('orders')) ?? ''), { rate: 2, on: true });
  });

  test('gives up behind a long trial, which a kill switch ends', async () => {
    const server = await startWithValue();
    await addReader(server, 'a');
    await set(server, 'orders', '{"rate":2}', { every: '1h' });

    await assert.rejects(server.wait(patch(server, '{"on":false}')), { code: 'CONFLICT' });
    await server.wait(patch(server, '{"on":false}', { now: true, every: undefined }));
    assert.deepEqual(JSON.parse((await server.get('orders')) ?? ''), { rate: 1, on: false });
  });

  test('is refused if it is malformed, or if its name does not exist', async () => {
    const server = await startAlone();
    await assert.rejects(server.wait(patch(server, '{"rate":1}')), { code: 'NOT_FOUND' });

    await set(server, 'orders', '{"rate":1}');
    for (const body of ['', 'rate=2', '{}', '5', '[{"path":"rate","valeu":"2"}]'])
      await assert.rejects(server.wait(patch(server, body)), { code: 'BAD_REQUEST' }, body);
  });
});

describe('a dry run', () => {
  const DRY_RUN = { dryRun: true };
  const listKeys = async ({ keys }: Server) => Object.keys(await keys('/muster-configs/'));

  test('asks the readers, and leaves no version, no text and no value in use', async () => {
    const server = await startWithValue();
    const taken = await addReader(server, 'a');
    const stored = await listKeys(server);

    const refused = await set(server, 'orders', '{"size":2}', DRY_RUN);
    assert.deepEqual(
      [refused.state, refused.attention[0]?.id, toRolloutExitStatus(refused)],
      ['refused', 'a', 6],
    );
    const accepted = await set(server, 'orders', '{"rate":2}', DRY_RUN);
    assert.deepEqual(
      [accepted.state, accepted.readers.accepted, toRolloutExitStatus(accepted)],
      ['planned', 1, 0],
    );

    assert.deepEqual([taken, await listKeys(server)], [['{"rate":1}'], stored]);
    assert.equal((await set(server, 'orders', '{"rate":3}')).layers[0]?.version, 2);
  });

  test('leaves a trial alone, and does not vouch for the readers that it has not reached', async () => {
    const server = await startWithValue();
    const taken = await addReader(server, 'a');
    const { id } = await set(server, 'orders', '{"rate":2}', { every: '1h' });

    const planned = await set(server, 'orders', '{"rate":3}', DRY_RUN);

    assert.deepEqual([planned.readers.accepted, toRolloutExitStatus(planned)], [0, 1]);
    assert.match(planned.reason ?? '', /another change/);
    assert.deepEqual(
      [server.configs.table.getChange(id)?.progress.state, taken.at(-1)],
      ['trial', '{"rate":2}'],
    );
  });

  test('does not tell whether a secret would stay the same', async () => {
    const server = await startAlone();
    await server.set('orders', '{"rate":1}', { secret: true });
    await addReader(server, 'a');

    const guess = async (text: string) => (await set(server, 'orders', text, DRY_RUN)).readers;
    assert.deepEqual(await guess('{ "rate": 1 }'), await guess('{ "rate": 2 }'));
  });
});

test('a write that changes nothing fails while a reader refuses the value', async () => {
  const server = await startWithValue();
  await addReader(server, 'a');
  await set(server, 'orders', '{}', { force: true, ...DONE });

  const again = await set(server, 'orders', '{}');
  assert.deepEqual([again.state, again.readers.refused, toRolloutExitStatus(again)], ['unchanged', 1, 1]);
});

describe('a change that a higher layer hides', () => {
  const NOW = { now: true, ...DONE };
  const OFF = '{"rate":1,"pay":{"card":false}}';

  /** All three layers have the flag on. */
  async function startWithLayers(...paths: string[]): Promise<Server> {
    const server = await startAlone();
    await set(server, 'orders', '{"rate":1,"pay":{"card":true}}');
    for (const path of ['orders@prod', 'orders@prod@ann']) await set(server, path, '{"pay":{"card":true}}');
    for (const [at, path] of paths.entries()) await addReader(server, `r${at}`, path);
    return server;
  }
  const IN_PROD = { name: 'orders', ns: 'prod', readers: 1, fields: ['pay.card'] };

  test('stands with now, but fails and names the layers, however often it is repeated', async () => {
    const server = await startWithLayers('orders', 'orders@prod', 'orders@prod@ann');
    for (const [text, state] of [
      [OFF, 'promoted'],
      [OFF, 'unchanged'],
      [` ${OFF}`, 'promoted'],
    ] as const) {
      const rollout = await set(server, 'orders', text, NOW);
      assert.deepEqual([rollout.state, toRolloutExitStatus(rollout)], [state, 1]);
      assert.deepEqual(new Set(rollout.hidden), new Set([IN_PROD, { ...IN_PROD, lane: 'ann' }]));
    }
    assert.equal(await server.get('orders'), ` ${OFF}`);

    await set(server, 'orders@prod@ann', '{}', NOW);
    assert.equal(toRolloutExitStatus(await set(server, 'orders@prod', '{"pay":{"card":false}}', NOW)), 0);
    assert.equal(toRolloutExitStatus(await set(server, 'orders', ` ${OFF}`, NOW)), 0);
  });

  test('succeeds otherwise, also as a rollback, and counts only the readers whose value it has changed', async () => {
    const server = await startWithLayers('orders', 'orders@prod');
    const changed = await set(server, 'orders', OFF);
    assert.deepEqual(
      [toRolloutExitStatus(changed), changed.readers.total, changed.hidden],
      [0, 1, [IN_PROD]],
    );

    await set(server, 'orders@prod', '{"pay":null}');
    const back = await server.wait(server.configs.rollback(toId('orders'), undefined, DONE, OWN));
    assert.deepEqual([toRolloutExitStatus(back), back.hidden], [0, [IN_PROD]]);
  });

  test('fails if only some of its fields are hidden, and not for a layer that nobody reads', async () => {
    const server = await startWithLayers('orders@prod');
    assert.equal((await set(server, 'orders', '{"rate":2,"pay":{"card":true}}', NOW)).hidden, undefined);

    const partly = await set(server, 'orders', OFF, NOW);
    assert.deepEqual([toRolloutExitStatus(partly), partly.readers.total, partly.hidden], [1, 1, [IN_PROD]]);
  });

  test('is hidden by a later name, and shows neither the fields nor the values of a secret', async () => {
    const server = await startWithLayers();
    await server.set('keys', '{"pay":{"card":false}}', { secret: true });
    await addReader(server, 'a', 'orders,keys');
    assert.deepEqual((await set(server, 'orders', OFF, NOW)).hidden, [
      { name: 'keys', ns: 'default', readers: 1 },
    ]);
  });

  test('is not hidden by a value that it writes itself', async () => {
    const { configs, wait } = await startWithLayers('orders@prod');
    const apply = async (card: number, inProd: string) => {
      const file = { name: 'orders', format: 'json' } as const;
      const files = [
        { ...file, ns: 'default', text: `{"rate":1,"pay":{"card":${card}}}` },
        { ...file, ns: 'prod', text: inProd },
      ];
      return toRolloutExitStatus(await wait(configs.apply({ files, overwrite: true }, NOW, OWN)));
    };
    assert.deepEqual([await apply(1, '{"pay":{"card":2}}'), await apply(1, '{"pay":{"card":2}}')], [0, 0]);
    assert.deepEqual([await apply(3, '{"pay":{"card":2}}'), await apply(3, '{"pay":{"card":2}}')], [1, 1]);
  });
});
