import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import { OriginPolicy } from './http/origin-policy.ts';
import { RequestChecks } from './http/request-checks.ts';
import { gatewayLimits } from './limits/gateway-limits.ts';
import type { V1 } from './v1/index.ts';
import { UpgradeHandler } from './websocket-server.ts';

/** Asks for a socket on a path that is not served, unless a handler is given. */
function refused(acceptSocket?: V1['acceptSocket']) {
  const clock = new ManualClock();
  const server = new UpgradeHandler({
    clock,
    json: undefined,
    budget: new MemoryBudget(),
    limits: gatewayLimits(),
    checks: new RequestChecks(new OriginPolicy()),
    v1: { acceptSocket: acceptSocket ?? (() => assert.fail()) },
    log: { debug: () => {} },
  });
  const socket = new Duplex({ read() {}, write: (_piece, _encoding, done) => done() });
  const headers = {
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': `${'A'.repeat(22)}==`,
  };
  server.upgrade(
    {
      method: 'GET',
      url: acceptSocket ? '/v1/watch' : '/nothing',
      headers,
      rawHeaders: [],
      socket,
    } as unknown as IncomingMessage,
    socket,
    Buffer.of(),
  );
  return { clock, socket };
}

test('a refused upgrade gives up its connection when the client sends more and closes', async () => {
  const { socket } = refused();
  socket.push('more');
  socket.push(null);
  await once(socket, 'close');
});

test('a refused upgrade gives up its connection although the client stays', () => {
  const { clock, socket } = refused();
  clock.advance(1000);
  assert.ok(socket.destroyed);
});

test('a bad frame on a socket that its handler has turned away does not end the process', async () => {
  const { socket } = refused((ws) => ws.close(1013));
  socket.push(Buffer.of(0xff, 0xff));
  await once(socket, 'finish');
  socket.destroy();
});
