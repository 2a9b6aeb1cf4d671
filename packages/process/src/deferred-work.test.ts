import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { ConnectionLimiter } from '../../http-server/src/index.ts';
import { deferWork, noteAccepted } from './deferred-work.ts';

const CLIENTS = 100;

/** Counts the pieces of deferred work that run while a burst of connections is accepted, each in `acceptMs`. */
async function piecesDuringBurst(t: TestContext, acceptMs: number): Promise<number> {
  const connectionLimiter = new ConnectionLimiter(1000);
  const taken: Socket[] = [];
  t.mock.method(performance, 'now', () => taken.length * acceptMs);
  const server = createServer((socket) => {
    taken.push(socket);
    connectionLimiter.admit(socket);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const clients = Array.from({ length: CLIENTS }, () => connect(port, '127.0.0.1'));
  let pieces = 0;
  await new Promise<void>((resolve) => {
    const work = (): void => {
      pieces++;
      if (taken.length < CLIENTS) deferWork(work);
      else resolve();
    };
    deferWork(work);
  });
  for (const socket of [...clients, ...taken]) socket.destroy();
  server.close();
  return pieces;
}

test('who connects does not wait for an iteration full of work behind each connection that another opened', async (t) => {
  const pieces = await piecesDuringBurst(t, 1);
  // The clients themselves need some iterations to begin.
  assert.ok(pieces < CLIENTS / 4, `${pieces} pieces of work came between ${CLIENTS} connections`);
  assert.ok(pieces > CLIENTS / 20, `${pieces} pieces of work: it waits for connections without end`);
});

test('while accepting is quick, it goes on for 10 ms, so that it outruns a flood', async (t) => {
  const pieces = await piecesDuringBurst(t, 0.01);
  assert.ok(pieces < CLIENTS / 20, `${pieces} pieces of work came between ${CLIENTS} connections`);
});

/**
 * Counts the iterations that deferred work waits while each iteration accepts a connection and takes
 * `iterationMs(iteration)`.
 */
async function iterationsSkipped(
  t: TestContext,
  iterationMs: (iteration: number) => number,
): Promise<number> {
  // Whatever an earlier test has begun ends within these iterations.
  for (let i = 0; i < 4; i++) await nextIteration();
  let nowMs = 0;
  const clock = t.mock.method(performance, 'now', () => nowMs);
  let isDone = false;
  deferWork(() => {
    isDone = true;
  });
  let iterations = 0;
  for (; !isDone && iterations < 1000; iterations++) {
    noteAccepted();
    nowMs += iterationMs(iterations);
    await nextIteration();
  }
  clock.mock.restore();
  return iterations - 1;
}

test('a long iteration that reads the responses to earlier work does not use up the time for accepting', async (t) => {
  assert.equal(await iterationsSkipped(t, (iteration) => (iteration === 2 ? 20 : 0.125)), 81);
});

test('connections that never stop coming do not starve deferred work, however long the iterations are', async (t) => {
  assert.equal(await iterationsSkipped(t, () => 0.125), 80);
  assert.equal(await iterationsSkipped(t, () => 50), 16);
  assert.equal(await iterationsSkipped(t, (iteration) => (iteration % 2 === 0 ? 0.125 : 50)), 32);
});

test('work that is put off keeps its order, and its promises come before the next', async () => {
  const order: string[] = [];
  await new Promise<void>((resolve) => {
    for (const name of ['a', 'b', 'c']) {
      deferWork(() => {
        order.push(name);
        Promise.resolve().then(() => order.push(`${name} after`));
      });
    }
    deferWork(resolve);
  });
  assert.deepEqual(order, ['a', 'a after', 'b', 'b after', 'c', 'c after']);
});
