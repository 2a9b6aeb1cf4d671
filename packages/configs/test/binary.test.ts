import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OWN, startAlone, toId } from './servers.ts';

const VALUE = '{"$base64":"/wA="}';

test('a binary layer replaces and is replaced as a whole, whichever file a reader asks for', async () => {
  const { configs, set, get, wait } = await startAlone();
  await set('trust', 'a: 1', { format: 'yaml' });
  await wait(configs.set({ ...toId('trust@prod'), format: 'binary', text: Uint8Array.of(0xff, 0) }, {}, OWN));
  await set('trust@prod@eva', '{"b":2}');
  const read = (format: 'properties' | 'variables') =>
    wait(configs.read({ names: ['trust'], ns: 'prod', format }, OWN));

  assert.deepEqual([await get('trust@prod'), await get('trust@prod@eva')], [VALUE, '{"b":2}']);
  assert.equal((await read('properties')).value.json, VALUE);
  await assert.rejects(read('variables'), { code: 'INVALID_CONFIG', detail: /deliver it as a file/ });
});
