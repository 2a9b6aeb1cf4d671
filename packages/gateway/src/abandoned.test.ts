import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { deferred, ManualClock } from '@muster/base';
import { ClientPort, Places } from '../../port/src/index.ts';
import { testGateway } from '../test/gateway-harness.ts';

/** Every turn is used up at once, and the next one never comes. */
class OverloadedClock extends ManualClock {
  #nowMs = 0;

  override nowMs(): number {
    this.#nowMs += 100;
    return this.#nowMs;
  }
}

test('a request that is abandoned while it waits for its turn is not kept until then', async (t) => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  const { gateway } = testGateway({ clock: new OverloadedClock() });
  const requests: WeakRef<IncomingMessage>[] = [];
  const [arrived, closed] = [deferred<void>(), deferred<void>()];
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: {
      request(req, res) {
        gateway.listener(req, res);
        if (requests.push(new WeakRef(req)) < 2) return;
        req.once('close', () => closed.resolve());
        arrived.resolve();
      },
      upgrade: gateway.upgrade,
      shouldUpgrade: () => false,
    },
    places: new Places(1),
    limits: { headerBytes: 16_384, headersTimeoutMs: 60_000 },
  });
  const session = connect(`http://${port.addresses[0]}`);
  t.after(() => {
    session.destroy();
    port.destroy();
  });
  await once(session, 'connect');
  // The first request may start at once, and then the second has to wait.
  for (let i = 0; i < 2; i++) session.request({ ':path': '/v1/kv/a' });
  await arrived.promise;
  session.destroy();
  await closed.promise;
  await nextTurn();
  collectGarbage();
  assert.ok(requests[1]?.deref() === undefined, 'the request is still reachable');
});
