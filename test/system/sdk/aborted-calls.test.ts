import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { after, before, test } from 'node:test';
import { connect } from '@muster/sdk';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';

/** The size of the SDK's pool. */
const CONNECTIONS = 16;

let cluster: MusterCluster;
let sent = 0;
let connected = 0;
const onSent = () => sent++;
const onConnected = () => connected++;
before(async () => {
  cluster = await startMuster(1);
  subscribe('undici:client:sendHeaders', onSent);
  subscribe('undici:client:connected', onConnected);
});
after(async () => {
  unsubscribe('undici:client:sendHeaders', onSent);
  unsubscribe('undici:client:connected', onConnected);
  await cluster?.close();
});

for (const code of ['ABORTED', 'DEADLINE', 'CLOSED']) {
  test(`writes that end with ${code} while they wait for a connection are never sent`, async (t) => {
    const { endpoints, members } = cluster;
    await using client = connect({ endpoints });
    members[0]?.process?.kill('SIGSTOP');
    t.after(() => members[0]?.process?.kill('SIGCONT'));
    sent = connected = 0;
    const first = Promise.allSettled(
      Array.from({ length: CONNECTIONS }, () => client.kv.put('first', '', { timeout: '1m' })),
    );
    await until(() => sent === CONNECTIONS);
    const controllers = Array.from({ length: 200 }, () => new AbortController());
    const ended = controllers.map(({ signal }, i) => {
      const options = { signal, timeout: code === 'DEADLINE' ? 100 : 60_000 };
      const key = `${code}/${i}`;
      const write =
        i % 2 === 0
          ? client.kv.put(key, '', options)
          : client.kv.txn({ then: [{ put: { key, value: '' } }] }, options);
      return assert.rejects(write, { code });
    });
    await new Promise(setImmediate);
    if (code === 'ABORTED') for (const controller of controllers) controller.abort();
    if (code === 'CLOSED') await client.close();
    await Promise.all(ended);
    members[0]?.process?.kill('SIGCONT');
    await first;
    await using reader = code === 'CLOSED' ? connect({ endpoints }) : client;
    assert.equal((await reader.kv.list(`${code}/`)).items.length, 0);
    assert.equal(sent, CONNECTIONS + 1);
    assert.ok(connected <= CONNECTIONS + 1, `${connected} connections`);
  });
}

test('a write that is aborted while its connection is being opened is never sent', async (t) => {
  await using client = connect({ endpoints: cluster.endpoints });
  const controller = new AbortController();
  const abort = () => controller.abort();
  subscribe('undici:client:beforeConnect', abort);
  t.after(() => unsubscribe('undici:client:beforeConnect', abort));
  sent = connected = 0;
  await assert.rejects(client.kv.put('early', '', { signal: controller.signal }), { code: 'ABORTED' });
  assert.equal(await client.kv.get('early'), null);
  assert.equal(sent, 1, 'only the read is sent');
});
