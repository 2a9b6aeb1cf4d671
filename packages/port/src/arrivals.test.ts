import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { deferWork } from './arrivals.ts';
import { Places } from './places.ts';

const CLIENTS = 100;

/** Counts the pieces of deferred work that run while a burst of connections is accepted, each in `acceptMs`. */
async function piecesDuringBurst(t: TestContext, acceptMs: number): Promise<number> {
  const places = new Places(1000);
  const taken: Socket[] = [];
  t.mock.method(performance, 'now', () => taken.length * acceptMs);
  const server = createServer((socket) => {
    taken.push(socket);
    places.admit(socket);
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

test('who connects does not wait for a turn full of work behind each connection that another opened', async (t) => {
  const pieces = await piecesDuringBurst(t, 1);
  // The clients themselves take turns to begin.
  assert.ok(pieces < CLIENTS / 4, `${pieces} pieces of work came between ${CLIENTS} connections`);
  assert.ok(pieces > CLIENTS / 20, `${pieces} pieces of work: it waits for connections without end`);
});

test('while accepting is quick, it goes on for 10 ms, so that it outruns a flood', async (t) => {
  const pieces = await piecesDuringBurst(t, 0.01);
  assert.ok(pieces < CLIENTS / 20, `${pieces} pieces of work came between ${CLIENTS} connections`);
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
