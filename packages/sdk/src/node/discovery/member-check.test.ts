import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { FakeTransport } from '../../../test/fake-transport.ts';
import { SILENT_LOGGER } from '../../core/events.ts';
import { LiveServiceView } from '../../services/service-view.ts';
import { Connection } from '../../transport/connection.ts';
import { Endpoints } from '../../transport/endpoints.ts';
import { MemberCheck } from './member-check.ts';

function setup(handshakeMs = 0) {
  const [clock, prng, transport] = [new ManualClock(), new Prng(1), new FakeTransport()];
  const endpoints = new Endpoints(['a:1', 'b:1'], clock, prng);
  const rest = { logger: SILENT_LOGGER, headers: {}, clientName: 'caller' };
  const connection = new Connection({ clock, prng, transport, endpoints, ...rest });
  const check = new MemberCheck(connection, clock);
  new LiveServiceView('orders', {}, { connection, clock, namespace: undefined });
  clock.advance(handshakeMs);
  transport.socket.welcome();
  const counts = { done: 0 };
  const run = () => check.run('key', () => counts.done++);
  const answer = (socket = transport.socket) =>
    socket.say({ t: 'snap', id: socket.subs.at(-1)?.id ?? '', rev: 1, items: [], more: false });
  return { clock, transport, connection, counts, run, answer };
}

test('a member that answers keeps the socket, and callers share the question', () => {
  const { clock, transport, connection, counts, run, answer } = setup();
  assert.ok(run() && run());
  answer();
  clock.advance(5_000);
  assert.deepEqual([counts.done, transport.socket.subs.length], [2, 2]);
  assert.deepEqual([transport.sockets.length, connection.size], [1, 1]);
});

test('a silent member is left once another has welcomed the client', () => {
  const { clock, transport, counts, run, answer } = setup();
  const frozen = transport.socket;
  clock.advance(5_000);
  run();
  clock.advance(300);
  assert.deepEqual([transport.socket.endpoint, frozen.closed], ['http://b:1', undefined]);
  transport.socket.welcome();
  answer();
  clock.advance(300);
  assert.deepEqual([counts.done, frozen.closed], [1, 1000]);
});

test('a late answer on the old socket leaves time for changes, which a gateway fetches after it has moved', () => {
  const { clock, transport, counts, run, answer } = setup();
  const gateway = transport.socket;
  run();
  clock.advance(600);
  answer(gateway);
  assert.equal(counts.done, 0);
  clock.advance(300);
  assert.equal(counts.done, 1);
});

test('while no member answers, one check ends in time and no other begins', () => {
  const { clock, transport, counts, run } = setup();
  run();
  clock.advance(2_300);
  assert.deepEqual([counts.done, run(), transport.sockets.length], [1, false, 2]);
});

for (const [handshakeMs, movesMax] of [
  [800, 0],
  [0, 2],
] as const) {
  test(`a registry that takes 800 ms gets at most ${movesMax} more sockets after a handshake of ${handshakeMs} ms`, () => {
    const { clock, transport, run, answer } = setup(handshakeMs);
    for (let i = 0; i < 100; i++) {
      const asked = transport.socket;
      run();
      clock.advance(800);
      answer(asked);
      if (transport.socket !== asked) transport.socket.welcome();
      clock.advance(1_000);
    }
    assert.ok(transport.sockets.length - 1 <= movesMax, `${transport.sockets.length} sockets`);
  });
}
