import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { ManualClock } from '@muster/base';
import type { EtcdJson } from '../etcd-json/etcd-json.ts';
import { gatewayLimits } from '../limits.ts';
import { PageGuard } from '../middleware/page-guard.ts';
import { SocketServer } from './socket-server.ts';

/** Asks for a socket on a path that is not served. */
function refused() {
  const clock = new ManualClock();
  const server = new SocketServer({
    clock,
    json: {} as EtcdJson,
    etcdJson: false,
    limits: gatewayLimits(),
    pages: new PageGuard(),
    rate: undefined,
    checkName: () => undefined,
    routes: [],
    log: { debug: () => {} },
  });
  const socket = new Duplex({ read() {}, write: (_piece, _encoding, done) => done() });
  server.upgrade({ url: '/nothing', headers: {}, socket } as unknown as IncomingMessage, socket, Buffer.of());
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
