/** The ways to a secret that lead past its permission. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OWN, startAlone, toId } from './servers.ts';

const WAS_PUBLIC = { code: 'UNPROCESSABLE', detail: /changes no field of a value that was public/ };

test('a value that was public becomes a secret only with a change', async () => {
  const { configs, set, get, put, compact, wait } = await startAlone();
  const hide = (name: string, text: string) => set(name, text, { format: 'yaml', secret: true });
  await set('db', '{"user":"u","password":"older"}');
  await set('db', '{"user":"u","password":"old"}');

  for (const text of ['user: u\npassword: old', 'password: old', 'password: old\npool: 1', 'password: older'])
    await assert.rejects(hide('db', text), WAS_PUBLIC, text);
  await assert.rejects(hide('db@prod', 'password: old'), WAS_PUBLIC);

  await wait(configs.delete(toId('db'), { purge: true }, OWN));
  await assert.rejects(hide('db', 'password: old'), WAS_PUBLIC);
  await put('config/plain', '{"password":"old"}');
  await assert.rejects(hide('plain', 'password: old'), WAS_PUBLIC);

  await compact();
  await hide('db', 'user: u\npassword: new');
  assert.equal(await get('db'), '{"user":"u","password":"new"}');
});

test('a deleted secret has no versions to read or to return to', async () => {
  const { configs, set, keys, versions, wait } = await startAlone();
  const id = toId('db');
  for (const text of ['"first"', '"second"']) await set('db', text, { secret: true });

  await wait(configs.delete(id, {}, OWN));

  assert.partialDeepStrictEqual(await versions('db'), [{ version: 3, deleted: true }]);
  for (const version of [1, 2])
    await assert.rejects(wait(configs.readSource(id, version, OWN)), { code: 'NOT_FOUND' });
  await assert.rejects(wait(configs.rollback(id, undefined, {}, OWN)), { code: 'NOT_FOUND' });
  assert.deepEqual(await keys('/muster-configs/texts/'), {});
});

test('no answer to a publisher and no record has a name from a secret', async () => {
  const { configs, set, keys, versions, wait } = await startAlone();
  const properties = { format: 'properties', secret: true } as const;
  const answers = [
    await set('keys', 'a.MARK1=1\nMARK2', properties),
    await set('keys', 'a.MARK1=2\nMARK3', { ...properties, dryRun: true }),
    await set('keys', 'a.MARK1=2\nMARK3', properties),
    await versions('keys'),
  ];
  assert.doesNotMatch(
    JSON.stringify([answers, await keys('/muster-configs/live/'), await keys('/muster-configs/versions/')]),
    /MARK/,
  );

  const mistakes = [
    () => set('keys', '{"MARK4":1,"MARK4":2}'),
    () => set('keys', 'MARK4: 1\nMARK4: 2', { format: 'yaml' }),
    () => set('keys', 'MARK4="1', { format: 'env' }),
    () => set('keys@prod', '{"a":{"MARK1":3}}'),
    () => wait(configs.following.read({ names: ['keys', 'same'], ns: 'default', format: 'variables' }, OWN)),
  ];
  await set('same', '{"MARK5":1,"mark5":2}', { secret: true });
  for (const make of mistakes) await assert.rejects(make, { detail: /^(?!.*mark).*\(hidden\)/is });
  await assert.rejects(set('public', '{"rate":1,"rate":2}'), { detail: /the name "rate" is repeated/ });
});

test('without logins a page gets no secret, also while it shares a read with a program', async () => {
  const { configs, set, wait } = await startAlone();
  await set('db', '"hunter2"', { secret: true });
  await set('rate', '1');
  const read = (name: string, isPage: boolean) =>
    configs.following.read({ names: [name], ns: 'default' }, { isPage });

  const reads = [read('db', false), read('db', false), read('db', true), read('rate', true)];
  const results = await wait(Promise.allSettled(reads));

  assert.deepEqual(
    results.map((result) => (result.status === 'fulfilled' ? result.value.value.json : result.reason.code)),
    ['"hunter2"', '"hunter2"', 'PERMISSION_DENIED', '1'],
  );
  await assert.rejects(wait(configs.readSource(toId('db'), 1, { isPage: true })), {
    code: 'PERMISSION_DENIED',
  });
});
