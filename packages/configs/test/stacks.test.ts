import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OWN, startAlone } from './servers.ts';

const YAML = { format: 'yaml' } as const;
const PROPERTIES = { format: 'properties' } as const;

test('a layer that spells a path in another way is refused, whichever of the two comes second', async () => {
  const { set, get } = await startAlone();
  await set('orders', 'db: { host: dev }\nhosts: [a, b]', YAML);
  await assert.rejects(set('orders@prod', 'db.host=prod', PROPERTIES), {
    code: 'BAD_REQUEST',
    detail:
      /field \["db\.host"\] of orders \(namespace prod\) would not replace the field db\.host of orders,/,
  });
  await assert.rejects(set('orders@prod', 'hosts[0]=c', PROPERTIES), {
    detail: /would not replace the field hosts/,
  });

  await set('orders@prod', 'db.port=1', PROPERTIES);
  await assert.rejects(set('orders', 'db: { port: 2 }', YAML), {
    detail: /would not replace the field db\.port/,
  });
  assert.equal(await get('orders@prod'), '{"db":{"host":"dev"},"hosts":["a","b"],"db.port":"1"}');
});

test('a name with nothing after it may not erase an object or a list', async () => {
  const { set, get } = await startAlone();
  await set('orders', 'db: { host: main }\nhosts: [a]\npassword: dev', YAML);
  for (const text of ['db:\n  # host: prod\n', 'hosts:\n'])
    await assert.rejects(set('orders@prod', text, YAML), {
      detail: /of orders \(namespace prod\) has no value/,
    });

  await set('orders@prod', 'db: null\npassword:\n', YAML);
  assert.equal(await get('orders@prod'), '{"db":null,"hosts":["a"],"password":null}');
});

test('several documents can be had as a file, and not as a value', async () => {
  const { configs, set, get, wait } = await startAlone();
  const text = 'a: 1\n---\na: 2\n';
  await set('shop', text, YAML);

  const { value } = await wait(configs.read({ names: ['shop'], ns: 'default', format: 'yaml' }, OWN));
  assert.equal(value.json, JSON.stringify(text));
  const refusal = { code: 'INVALID_CONFIG', detail: /shop: a layer has several documents/ };
  await set('shop@prod', 'b: 3', YAML);
  const { values } = await wait(configs.listOrigins({ names: ['shop'], ns: 'prod' }, OWN));
  assert.deepEqual(
    values.map(({ value }) => value),
    [JSON.stringify(`${text}\nb: 3`)],
  );
  await assert.rejects(get('shop'), refusal);
  await assert.rejects(wait(configs.readVersion({ name: 'shop', ns: 'default' }, 1, OWN)), refusal);
});
