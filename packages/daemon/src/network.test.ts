import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, isIP, type LookupFunction } from 'node:net';
import { test } from 'node:test';
import { parseNetworks } from '@muster/process/flag-values';
import { networkWithin } from './network.ts';

/** `answer` holds the addresses of any name, or the code of the lookup's error. */
function setup(networks: string, answer: string[] | string) {
  const lookup: LookupFunction = (_, __, done) => {
    if (typeof answer === 'string') return done(Object.assign(new Error(), { code: answer }), []);
    const found = answer.map((address) => ({ address, family: isIP(address) }));
    done(null, found);
  };
  const { resolve, probe, confirm } = networkWithin(parseNetworks(networks), () => {}, lookup);
  return {
    resolve,
    probe: (url: string) => new Promise((done) => probe(url, done)),
    confirm: (url: string) => new Promise((done) => confirm(url, 'default/orders/a', done)),
  };
}

test('a name reveals only its allowed addresses, and a failure of the resolver says nothing', async () => {
  const found = ['192.168.0.1', '10.0.0.2', '10.0.0.1', '10.0.0.2', 'fd00::1'];
  assert.deepEqual(await setup('10.0.0.0/8', found).resolve('db.test'), ['10.0.0.1', '10.0.0.2']);
  assert.deepEqual(await setup('0.0.0.0/0', ['0.0.0.0']).resolve('db.test'), []);
  assert.deepEqual(await setup('10.0.0.0/8', 'ENOTFOUND').resolve('db.test'), []);
  assert.equal(await setup('10.0.0.0/8', 'EAI_AGAIN').resolve('db.test'), undefined);
});

test('an expired instance is probed only within the networks, at each address of its name', async (t) => {
  const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  t.after(() => server.close());
  let connections = 0;
  await once(
    server.on('connection', () => connections++),
    'listening',
  );
  const { port } = server.address() as AddressInfo;
  for (const host of ['127.0.0.1', '[::ffff:127.0.0.1]', '2130706433', '0.0.0.0', 'db.test'])
    assert.equal(
      await setup('10.0.0.0/8,0.0.0.0', ['127.0.0.1']).probe(`http://${host}:${port}`),
      'refused',
      host,
    );
  assert.equal(await setup('10.0.0.0/8', ['127.0.0.1']).confirm(`http://db.test:${port}`), false);
  assert.equal(connections, 0);
  const { probe } = setup('127.0.0.0/8,::1', ['::1', '127.0.0.1']);
  for (const host of ['127.0.0.1', 'db.test'])
    assert.equal(await probe(`http://${host}:${port}`), 'accepted');
});
