/** What the SDK does with input that is too long, or that plain JavaScript lets through. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { type MusterCluster, startMuster } from '../../support/muster.ts';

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

test('the longest name of a service leaves room for the default id', async () => {
  await muster.services.register({ name: 'n'.repeat(128), url: 'http://a/', shutdown: false });
});

test('a key that is too long for a URL is refused with the reason', async () => {
  await assert.rejects(muster.kv.get('k'.repeat(20_000)), { code: 'BAD_REQUEST', message: /URL.*too long/ });
});

test('a lease that was not awaited is not taken for no lease', async () => {
  const lease = Promise.resolve({ id: 'a1' }) as never;
  await assert.rejects(muster.kv.put('k', 'v', { lease }), { code: 'BAD_REQUEST', message: /lease/ });
});

test('an end that is undefined is not taken for that word', async () => {
  await muster.kv.put('z', 'v');
  assert.equal((await muster.kv.list({ start: 'y', end: undefined as never })).items.length, 1);
  await assert.rejects(async () => muster.kv.list({ prefix: undefined as never }), { code: 'BAD_REQUEST' });
});

test('ifAbsent does not silence ifRevision', async () => {
  await assert.rejects(muster.kv.put('new', 'v', { ifAbsent: true, ifRevision: 1 }), {
    code: 'BAD_REQUEST',
  });
});
