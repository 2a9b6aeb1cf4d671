import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { FakeTransport } from '../../test/fake-transport.ts';
import { Endpoints } from '../transport/endpoints.ts';
import { RestClient } from '../transport/rest-client.ts';
import { jsonCodec } from './codec.ts';
import { createKv } from './kv.ts';

type Account = { readonly id?: number; readonly ids?: readonly number[]; readonly [name: string]: unknown };
const codec = jsonCodec<Account>();
const ID = '1234567890123456789';

/** A client of a store in which every key has this text, and the texts that it has written. */
function storing(value: string) {
  const [clock, prng, transport] = [new ManualClock(), new Prng(3), new FakeTransport()];
  const written: unknown[] = [];
  transport.respond = ({ method, url, body }) => {
    if (method === 'POST') written.push(body);
    return { status: 200, body: { key: new URL(url).searchParams.get('key'), value, modRevision: 9 } };
  };
  const endpoints = new Endpoints(['a:1'], clock, prng);
  return { kv: createKv(new RestClient({ endpoints, transport, clock, prng, headers: {} })), written };
}

async function update(text: string, change: (account: Account) => Account) {
  const { kv, written } = storing(text);
  await kv.update('account', (account) => change(account as Account), { codec });
  return written[0];
}

test('update keeps the digits of the numbers that it does not change', async () => {
  const numbers = [
    ID,
    `-${ID}`,
    '9007199254740993',
    '3.14159265358979323846',
    '1.00000000000000000001',
    '1e-400',
  ];
  for (const number of numbers) {
    const text = `{"a":${number},"b":[{"c":${number}}],"text":"${ID}","visits":0}`;
    assert.equal(await update(text, (old) => ({ ...old, visits: 1 })), text.replace(':0}', ':1}'));
  }
});

test('a long number keeps its digits when it moves, and loses them when it is changed', async () => {
  assert.equal(
    await update(`{"ids":[1,${ID}]}`, ({ ids }) => ({ ids: ids?.slice(1) ?? [] })),
    `{"ids":[${ID}]}`,
  );
  assert.equal(await update(`{"id":${ID}}`, ({ id }) => ({ owner: id })), `{"owner":${ID}}`);
  assert.equal(await update(`{"id":${ID}}`, () => ({ id: 7 })), '{"id":7}');
  assert.equal(await update('{"id":1e400}', () => ({ id: 7 })), '{"id":7}');
});

test('numbers that round alike are told apart by their names, however those are written', async () => {
  const text = `{"id": ${ID}, "parent" : 1234567890123456790, "\\u0061": 0.10000000000000000001}`;
  const expected = `{"id":${ID},"parent":1234567890123456790,"a":0.10000000000000000001,"b":0.1}`;
  assert.equal(await update(text, (old) => ({ ...old, b: 0.1 })), expected);
});

test('nothing is written if a number cannot be kept', async () => {
  for (const text of [`{"ids":[${ID},1234567890123456790]}`, '{"limit":1e400}']) {
    const { kv, written } = storing(text);
    const updated = kv.update('account', (old) => ({ ...old, visits: 1 }), { codec });
    await assert.rejects(updated, { code: 'BAD_REQUEST', message: /account.* (1234567890123456789|1e400)/ });
    assert.deepEqual(written, []);
  }
});

test('a put of what was read keeps the digits too, with any JSON codec or none', async () => {
  const { kv, written } = storing(`{"id":${ID},"visits":0}`);
  const changed = { ...(await kv.get('account', { codec }))?.value, visits: 1 };
  await kv.put('account', changed, { codec: jsonCodec() });
  await kv.put('account', changed);
  assert.deepEqual(written, Array(2).fill(`{"id":${ID},"visits":1}`));
});

test('text, and what another format writes, is stored as it is', async () => {
  const { kv, written } = storing(`{"id":${ID}}`);
  const text = '{"id":1234567890123456800}';
  await kv.get('account', { codec });
  await kv.put('account', text);
  await kv.put('account', {}, { codec: jsonCodec(undefined, { parse: JSON.parse, stringify: () => text }) });
  assert.deepEqual(written, [text, text]);
});

test('a rounded integer is not written under another key', async () => {
  for (const number of ['2234567890123456789', '-9007199254740993', '100000000000000000000001']) {
    const { kv, written } = storing(`{"id":${number}}`);
    const id = (await kv.get('original', { codec }))?.value.id;
    const refusal = { code: 'BAD_REQUEST', message: new RegExp(`copy .*${number}.* original`) };
    await assert.rejects(kv.put('copy', { owner: id }, { codec }), refusal);
    await assert.rejects(kv.put('copy', [id]), refusal);
    assert.deepEqual(written, []);
  }
});

test('a long integer is written if no read has rounded it, or if its key has had it', async () => {
  const exact = '3234567890123457000';
  const { kv, written } = storing(`{"id":${exact}}`);
  codec.decode('{"id":3234567890123457001}', 'neighbour');
  await kv.update('exact', (old) => ({ ...old, visits: 1 }), { codec });
  await kv.put('computed', [2 ** 60, 1e21]);
  assert.deepEqual(written, [`{"id":${exact},"visits":1}`, '[1152921504606847000,1e+21]']);
});

test('only the last read of a key counts, and the oldest reads are forgotten first', async () => {
  const [replaced, oldest, latest] = ['4234567890123456789', '5234567890123456789', '6234567890123456789'];
  const { kv, written } = storing('');
  codec.decode(`{"id":${replaced}}`, 'replaced');
  codec.decode('{"id":1}', 'replaced');
  await kv.put('replaced', { id: Number(replaced) });

  const large = (id: string) => `{"id":${id},"text":"${'x'.repeat(2 ** 20)}"}`;
  for (let i = 0; i < 20; i++) codec.decode(large(i === 0 ? oldest : latest), `large/${i}`);
  await kv.put('large/0', { id: Number(oldest) });
  await kv.put('large/19', { id: Number(latest) });
  assert.deepEqual(written, [`{"id":${Number(replaced)}}`, `{"id":${Number(oldest)}}`, `{"id":${latest}}`]);
});
