import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import type { KnownInstance } from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import { Target } from '../pick/target.ts';
import { ConnectionDrains } from './drains.ts';
import { closeWebSockets, followWebSocket, GOING_AWAY } from './websockets.ts';

const createFrame = (head: number[], length: number) => Buffer.from([...head, ...Buffer.alloc(length, 0x88)]);
const FRAMES = [
  createFrame([0x89, 0], 0),
  createFrame([0x02, 3], 3),
  createFrame([0x00, 126, 1, 1], 257),
  createFrame([0x80, 127, 0, 0, 0, 0, 0, 1, 0, 1], 65_537),
];

function follow(status: KnownInstance['status']): Readable {
  const socket = new Readable({ read() {} });
  const [instance] = createFixedSource('chat', [{ url: 'http://127.0.0.1:1', status }]).all;
  followWebSocket(socket, new Target(instance as KnownInstance), new ConnectionDrains(new ManualClock()));
  return socket;
}

test('the close frame follows the frame that is under way, wherever that was interrupted', async () => {
  const all = Buffer.concat(FRAMES);
  const ends = [0, 2, 7, 268, all.length];
  for (const at of ends.flatMap((end) => Array.from({ length: 12 }, (_, i) => Math.max(0, end + i - 1)))) {
    const socket = follow('up');
    socket.push(all.subarray(0, at));
    void closeWebSockets();
    socket.push(all.subarray(at));
    socket.push(null);
    const end = ends.find((candidate) => candidate >= at);
    assert.ok((await buffer(socket)).equals(Buffer.concat([all.subarray(0, end), GOING_AWAY])), `at ${at}`);
  }
});

test("a crash, a cut frame and the instance's own close frame reach the client as they are", async () => {
  for (const [status, bytes] of [
    ['up', [0x89, 0]],
    ['draining', [0x81, 5, 65]],
    ['draining', [0x88, 2, 3, 244]],
  ] as const) {
    const socket = follow(status);
    socket.push(Buffer.from(bytes));
    socket.push(null);
    assert.deepEqual([...(await buffer(socket))], bytes);
  }
});
