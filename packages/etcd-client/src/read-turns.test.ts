import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { NodeClock } from '@muster/http-server/clock';
import { ReadTurns } from './read-turns.ts';

test('messages that have piled up are handled over several turns, in order, and no stream waits for another', async () => {
  const turns = new ReadTurns(new NodeClock());
  const numbers = Array.from({ length: 50 }, (_, i) => i);
  const handled: string[] = [];
  for (const name of ['a', 'b']) {
    const stream = new Readable({ objectMode: true, read() {} });
    for (const i of numbers) stream.push(i);
    stream.on('data', (i) => {
      handled.push(`${name}${i}`);
      for (const end = performance.now() + 1; performance.now() < end; );
      turns.took(stream);
    });
  }
  for (let before = 0; before < 100; before = handled.length) {
    await nextTurn();
    assert.ok(handled.length - before <= 30, `${handled.length - before} messages in one turn`);
  }
  assert.ok(handled.indexOf('b10') < handled.indexOf('a49'));
  assert.deepEqual(
    handled.filter((each) => each.startsWith('b')),
    numbers.map((i) => `b${i}`),
  );
});
