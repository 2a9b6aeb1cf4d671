/** `client-port-tls.test.ts` checks the turns with real sockets. These tests stand for a Node with other internals. */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { HandshakeTurns, TURN_MS } from './handshake-turns.ts';

function beginCrowd(turns: HandshakeTurns, handleOf: (i: number) => object): void {
  for (let i = 0; i < 40; i++)
    turns.begin(Object.assign(new EventEmitter(), { _handle: handleOf(i) }) as unknown as Socket);
}

test('a socket that cannot be both stopped and started is left alone', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  beginCrowd(new HandshakeTurns(), (i) => (i % 2 === 0 ? {} : { readStop: assert.fail }));
  assert.doesNotThrow(() => t.mock.timers.tick(TURN_MS));
});

test('if the end of a handshake cannot be traced to its socket, all sockets are read from then on', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const turns = new HandshakeTurns();
  const stopped = new Set<number>();
  const handleOf = (i: number) => ({ readStart: () => stopped.delete(i), readStop: () => stopped.add(i) });
  beginCrowd(turns, handleOf);
  t.mock.timers.tick(TURN_MS);
  assert.equal(stopped.size, 24);
  turns.end({} as TLSSocket);
  beginCrowd(turns, handleOf);
  t.mock.timers.tick(TURN_MS);
  assert.equal(stopped.size, 0);
});
