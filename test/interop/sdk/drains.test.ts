import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@muster/sdk';
import { names, startCaller, stopCallers } from '../../suites/sdk/callers.ts';
import { skip, startGateways } from './gateways.ts';

after(stopCallers);

test('a gateway before an etcd waits for the clients of another gateway', {
  skip,
}, async () => {
  const running = await startGateways(2);
  const [url, other] = running.endpoints as [string, string];
  const client = connect({ endpoints: url });
  try {
    const registration = await client.services.register({ name: 'orders', url: 'http://a/' });
    const slow = await startCaller('orders', 'slow', other);
    slow.process.kill('SIGSTOP');
    const drained = registration.drain({ waitForObservers: true, timeout: '20s' });
    await delay(1_500);
    assert.equal(registration.state, 'draining');
    slow.process.kill('SIGCONT');
    const report = await drained;
    assert.deepEqual(names(report), ['slow has seen it']);
    assert.deepEqual([report.allSeen, report.unknown], [true, []]);
  } finally {
    await client.close();
    await running.close();
  }
});
