import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:http2';
import { createConnection } from 'node:net';
import { test } from 'node:test';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { ManualClock } from '@muster/base/testing';
import { collectGarbage } from '../../../test/support/garbage.ts';
import { ClientPort, ConnectionLimiter } from '../../http-server/src/index.ts';
import { testGateway } from '../test/gateway-harness.ts';

/** Every time slice is used up at once, and the next one never comes. */
class OverloadedClock extends ManualClock {
  #nowMs = 0;

  override nowMs(): number {
    this.#nowMs += 100;
    return this.#nowMs;
  }
}

test('a request that is abandoned while it waits for a time slice is not kept until then', async (t) => {
  const { gateway } = testGateway({ clock: new OverloadedClock() });
  const requests: WeakRef<IncomingMessage>[] = [];
  const [arrived, closed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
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
    connectionLimiter: new ConnectionLimiter(1),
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

for (const path of ['/v3/nothing', '/v3/watch', '/nothing']) {
  test(`a client that is refused at ${path} and leaves in the middle of its body is not kept`, async (t) => {
    const { gateway } = testGateway();
    const requests: WeakRef<IncomingMessage>[] = [];
    const closed = Promise.withResolvers<void>();
    const port = await ClientPort.open({
      urls: ['http://127.0.0.1:0'],
      http: {
        request(req, res) {
          gateway.listener(req, res);
          requests.push(new WeakRef(req));
          req.socket.once('close', () => closed.resolve());
        },
        upgrade: gateway.upgrade,
        shouldUpgrade: () => false,
      },
      connectionLimiter: new ConnectionLimiter(1),
      limits: { headerBytes: 16_384, headersTimeoutMs: 60_000 },
    });
    t.after(() => {
      port.destroy();
      gateway.close();
    });
    const socket = createConnection(Number(new URL(`http://${port.addresses[0]}`).port), '127.0.0.1');
    socket.write(`POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\n{]`);
    await once(socket, 'data');
    socket.destroy();
    await closed.promise;
    assert.equal(requests.length, 1);
    // Short timers may still refer to the connection. The body's deadline is a minute away.
    for (let look = 0; look < 100 && requests[0]?.deref() !== undefined; look++) {
      await sleep(50);
      collectGarbage();
    }
    assert.ok(requests[0]?.deref() === undefined, 'the request is still reachable');
  });
}
