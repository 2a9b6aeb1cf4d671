/** Deletions that free room: on request, and in a full store. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { sleep } from '@muster/base';
import type { DeleteOptions } from '../src/store/drafting/commands.ts';
import { OWN, type Server, startAlone, toId } from './servers.ts';

const DONE = { wait: { until: 'done', ms: 100_000 } } as const;

const remove = ({ configs, wait }: Server, path: string, options: DeleteOptions = {}) =>
  wait(configs.delete(toId(path), { ...DONE, ...options }, OWN));

const setAlarm = ({ api, wait }: Server, action: 'activate' | 'deactivate') =>
  wait(api.alarm({ action, memberId: 1n, alarm: 'nospace' }, OWN));

const listTexts = async (server: Server) => Object.values(await server.keys('/muster-configs/texts/')).sort();

const listNumbers = async (server: Server) => (await server.versions('orders')).map(({ version }) => version);

async function startWithVersions({ secret = false } = {}): Promise<Server> {
  const server = await startAlone();
  for (const text of ['1', '2', '3']) await server.set('orders', text, { secret });
  await server.set('orders@prod', '"prod"');
  return server;
}

/** The reader takes the first value, and answers no offer. */
async function addReader({ configs, wait, member }: Server): Promise<void> {
  const follower = configs.following.follow(
    { names: ['orders'], ns: 'default', reader: { id: 'reader', instances: [] } },
    {
      call: () => OWN,
      hasRoom: () => true,
      end: (error) => assert.fail(error),
      tell({ step, tag }) {
        if (step === 'take') member.clock.defer(() => follower.answer({ tag, state: 'taken' }));
      },
    },
  );
  await wait(follower.start());
}

test('a deletion keeps the history, and a purge drops it afterwards', async () => {
  const server = await startWithVersions();
  await remove(server, 'orders');
  assert.deepEqual(await listNumbers(server), [4, 3, 2, 1]);

  assert.equal((await remove(server, 'orders', { purge: true })).layers[0]?.purged, true);
  assert.deepEqual(await listNumbers(server), [5]);
  assert.deepEqual(await listTexts(server), ['"prod"']);
  await assert.rejects(server.wait(server.configs.rollback(toId('orders'), undefined, {}, OWN)), {
    code: 'NOT_FOUND',
  });
});

test('a deletion frees a large history, and a rollback still brings the layer back', async () => {
  const server = await startAlone();
  const write = (letter: string) => JSON.stringify(letter.repeat(400_000));
  for (const letter of 'abcd') await server.set('orders', write(letter));
  await remove(server, 'orders');
  assert.deepEqual(await listNumbers(server), [5, 4, 3]);

  await server.wait(server.configs.rollback(toId('orders'), undefined, DONE, OWN));
  assert.equal(await server.get('orders'), write('d'));
});

test('a purge deletes a layer with its history, and its numbers go on', async () => {
  const server = await startWithVersions();
  await remove(server, 'orders', { purge: true, dryRun: true });
  assert.deepEqual(await listNumbers(server), [3, 2, 1]);

  await remove(server, 'orders', { purge: true });
  assert.deepEqual(await listTexts(server), ['"prod"']);
  await server.set('orders', '5');
  await server.set('orders', '6');
  assert.deepEqual(await listNumbers(server), [6, 5, 4]);
  await assert.rejects(remove(server, 'other', { purge: true }), { code: 'NOT_FOUND' });
});

describe('during the alarm NOSPACE', () => {
  test('a layer that nobody reads goes with its history and its copy', async () => {
    const server = await startWithVersions();
    await setAlarm(server, 'activate');
    await assert.rejects(remove(server, 'orders', { precondition: () => false }), {
      code: 'PRECONDITION_FAILED',
    });

    const { state, layers } = await remove(server, 'orders');
    assert.deepEqual([state, layers[0]?.purged], ['promoted', true]);
    assert.deepEqual([await server.get('orders'), await server.get('orders@prod')], [undefined, '"prod"']);
    assert.deepEqual([await listTexts(server), await server.keys('config/')], [['"prod"'], {}]);

    await setAlarm(server, 'deactivate');
    await server.set('orders', '7');
    assert.deepEqual(await server.keys('config/'), { 'config/orders': '7' });
    assert.equal((await listNumbers(server)).length, 1);
  });

  test('the history of a deleted layer can be purged', async () => {
    const server = await startWithVersions();
    await remove(server, 'orders');
    await setAlarm(server, 'activate');
    await remove(server, 'orders', { purge: true });
    assert.deepEqual([await listTexts(server), await listNumbers(server)], [['"prod"'], [4]]);
  });

  test('a change under way does not bring the layer back', async () => {
    const server = await startWithVersions();
    await addReader(server);
    await server.set('new', '1');
    const files = ['orders', 'new'].map((name) => ({ name, format: 'json', text: '9' }) as const);
    const offered = { wait: { until: 'offered', ms: 0 } } as const;
    await server.wait(server.configs.apply({ files, overwrite: true }, offered, OWN));

    await setAlarm(server, 'activate');
    await remove(server, 'new');
    await setAlarm(server, 'deactivate');
    await server.wait(sleep(server.member.clock, 60_000));
    assert.deepEqual([await server.get('new'), await server.get('orders')], [undefined, '3']);
    assert.equal((await server.versions('orders'))[0]?.state, 'rolled-back');
  });

  for (const [obstacle, secret] of [
    ['running programs read it', false],
    ['it is a secret', true],
  ] as const)
    test(`a layer stays if ${obstacle}, and only a purge drops its earlier versions`, async () => {
      const server = await startWithVersions({ secret });
      if (!secret) await addReader(server);
      const before = await listNumbers(server);
      await setAlarm(server, 'activate');

      const refusal = { code: 'NO_SPACE', detail: new RegExp(`^orders stays, because ${obstacle}`) };
      await assert.rejects(remove(server, 'orders'), refusal);
      assert.deepEqual(await listNumbers(server), before);

      await assert.rejects(remove(server, 'orders', { purge: true }), refusal);
      assert.deepEqual([await listNumbers(server), await server.get('orders')], [[3], '3']);
    });
});
