import assert from 'node:assert/strict';
import { test } from 'node:test';
import { putJson, serveV1 } from '../../../../gateway/test/v1-harness.ts';
import { NAMES_ALONE_MAX } from '../../core/limits.ts';
import { RestClient } from '../../transport/rest-client.ts';
import { WatchSubscription } from '../../watch/subscription.ts';
import { connect } from '../index.ts';

test('the first call to a service finds it although the view of all services lags', async (t) => {
  const registry = await serveV1();
  t.after(() => registry.stop());
  const url = `http://127.0.0.1:${registry.port}`;
  await using muster = connect({ endpoints: url });
  for (let i = 0; i <= NAMES_ALONE_MAX; i++) {
    await assert.rejects(muster.fetch(`http://unknown-${i}.muster/`), { code: 'NO_INSTANCE' });
  }
  // The view hears nothing until the client has had a response from the registry.
  const held: (() => void)[] = [];
  const { receive } = WatchSubscription.prototype;
  const lag = t.mock.method(WatchSubscription.prototype, 'receive', function (this: unknown, frame: never) {
    held.push(() => receive.call(this, frame));
    return 'ok';
  });
  const { call } = RestClient.prototype;
  async function thenCatchUp(this: RestClient, ...given: Parameters<typeof call>) {
    const response = await call.apply(this, given);
    setImmediate(() => {
      lag.mock.restore();
      for (const deliver of held.splice(0)) deliver();
    });
    return response;
  }
  t.mock.method(RestClient.prototype, 'call', thenCatchUp);
  await registry.ask('/v1/services/late/instances/a', putJson({ url, ttl: 60 }));
  assert.equal((await muster.fetch('http://late.muster/v1/services')).status, 200);
});
