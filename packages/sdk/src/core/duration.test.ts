import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { FakeTransport } from '../../test/fake-transport.ts';
import { type Client, type ConnectOptions, createClient } from '../client.ts';
import { explainFailure } from '../node/transport/network-errors.ts';
import { type Duration, durationMs } from './duration.ts';

/** Only plain JavaScript can leave the unit out. */
const BARE = 6000 as Duration;
const ORDERS = { name: 'orders', url: 'http://a/' };

function setup(options: ConnectOptions = {}) {
  const transport = new FakeTransport();
  transport.respond = () => ({ status: 400 });
  const { client } = createClient(
    { endpoints: 'a:1', ...options },
    {
      clock: new ManualClock(),
      transport,
      prng: new Prng(3),
      randomId: () => 1n,
      defaultEndpoints: () => '',
      explain: explainFailure,
    },
  );
  return { client, transport };
}

const refusal = (option: string) => ({
  code: 'BAD_REQUEST',
  message: `${option}: expected a time with its unit, such as '6000ms' or '6000s'; got 6000`,
});

const CALLS: readonly (readonly [call: string, option: string, (client: Client) => Promise<unknown>])[] = [
  ['kv.put', 'ttl', (client) => client.kv.put('a', 'b', { ttl: BARE })],
  ['leases.grant', 'ttl', (client) => client.leases.grant(BARE)],
  ['register', 'ttl', (client) => client.services.register({ ...ORDERS, ttl: BARE })],
  ['register', 'warmup', (client) => client.services.register({ ...ORDERS, warmup: BARE })],
  ['register', 'healthInterval', (client) => client.services.register({ ...ORDERS, healthInterval: BARE })],
  ['createToken', 'ttl', (client) => client.auth.createToken({ services: ['a'], ttl: BARE })],
];

for (const [name, option, call] of CALLS) {
  test(`${name} refuses a number as its ${option}, and sends nothing`, async () => {
    const { client, transport } = setup();
    await assert.rejects(async () => call(client), refusal(option));
    assert.deepEqual(transport.requests, []);
  });
}

test('a client refuses a number as the default of its timeouts', () => {
  assert.throws(() => setup({ timeout: BARE }), refusal('timeout'));
});

test('only 0 needs no unit, since it is the same in every unit', () => {
  assert.equal(durationMs(0, 'wait'), 0);
  assert.equal(durationMs('1.5s', 'wait'), 1500);
  for (const bad of [-1, Number.NaN, Number.POSITIVE_INFINITY, '600', 'soon', null])
    assert.throws(() => durationMs(bad as Duration, 'wait'), /wait: expected a time with its unit/);
});
