import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import { readRequestBody } from './request-body.ts';

/** A clock on which decoding takes time without running what is deferred. */
class WorkClock extends ManualClock {
  workedMs = 0;
  override nowMs(): number {
    return super.nowMs() + this.workedMs;
  }
}

function server(budget = new MemoryBudget()) {
  const clock = new WorkClock();
  const seen: string[] = [];
  const upload = (name: string, bytes: number, socket = { remoteAddress: name, destroyed: false }) => {
    const req = Object.assign(Readable.from([Buffer.alloc(bytes)]), {
      headers: {},
      socket,
    });
    readRequestBody(req as unknown as IncomingMessage, { maxBytes: 1e6, budget, clock }, (body) => {
      seen.push(`${name} ${'why' in body ? body.why : body.length}`);
      clock.workedMs += Math.floor(bytes / 10_000);
    });
    return once(req, 'close');
  };
  return { clock, seen, upload };
}

test('large bodies that end together are decoded one by one, with pauses in which small ones pass', async () => {
  const { clock, seen, upload } = server();
  await Promise.all([upload('a', 200_000), upload('b', 200_000), upload('c', 10)]);
  clock.runDeferred();
  clock.advance(19);
  assert.deepEqual(seen, ['a 200000', 'c 10']);
  clock.advance(1);
  assert.deepEqual(seen.slice(2), ['b 200000']);
});

test('a body that waits to be decoded still counts against the memory budget', async () => {
  const { clock, seen, upload } = server(new MemoryBudget(600_000));
  await upload('a', 200_000);
  await upload('b', 500_000);
  await upload('c', 200_000);
  clock.runDeferred();
  clock.advance(100);
  await Promise.resolve();
  clock.advance(100);
  assert.deepEqual(seen, ['a 200000', 'b crowded', 'c 200000']);
});

test('a waiting body is dropped and its memory released if the client has disconnected', async () => {
  const budget = new MemoryBudget();
  const { clock, seen, upload } = server(budget);
  const socket = { remoteAddress: 'b', destroyed: false };
  await upload('a', 200_000);
  await upload('b', 200_000, socket);
  socket.destroyed = true;
  clock.runDeferred();
  clock.advance(100);
  assert.deepEqual(seen, ['a 200000']);
  assert.equal(budget.used, 0);
});
