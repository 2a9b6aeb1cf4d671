import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';
import { afterEach, test } from 'node:test';
import { MemoryBudget, Refusals } from '@muster/admission';
import { ask, startServer, type TestServer } from '../../../packages/gateway/test/gateway-harness.ts';
import { RealClock } from '../../support/real-clock.ts';
import { until } from '../../support/until.ts';

let server: TestServer;
const sockets: Socket[] = [];

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await server?.stop();
});

const b64 = (text: string): string => Buffer.from(text).toString('base64');
const KEYS = 12;

async function startWith(budget: MemoryBudget): Promise<void> {
  server = await startServer({ budget });
  const value = b64('x'.repeat(1_000_000));
  for (let i = 0; i < KEYS; i++) {
    const { status } = await ask(server.port, '/v3/kv/put', {
      body: JSON.stringify({ key: b64(`k${i}`), value }),
    });
    assert.equal(status, 200);
  }
}

function send(request: string): Socket {
  const socket = connect(server.port, '127.0.0.1');
  sockets.push(socket);
  socket.on('error', () => {});
  socket.pause();
  socket.write(request);
  return socket;
}

/** Nine megabytes, of which the kernel takes half. A second one is answered when the first has been taken. */
const PAGE = 'GET /v1/kv?prefix=k HTTP/1.1\r\nHost: test\r\n\r\n';

test('answers that are not read are counted, and forgotten with their client', async () => {
  const budget = new MemoryBudget();
  await startWith(budget);
  const socket = send(PAGE + PAGE);
  await until(() => budget.used > 1_000_000);
  socket.destroy();
  await until(() => budget.used === 0);
});

test('who reads nothing is cut when there is no room, and who reads is answered', async () => {
  const refusals = new Refusals(new RealClock(), { warn() {} });
  await startWith(new MemoryBudget(2_000_000, refusals));
  // A page of `/v1` would be refused while it is collected, before there is a response to cut.
  const body = JSON.stringify({ key: b64('k'), range_end: b64('l') });
  const range = `POST /v3/kv/range HTTP/1.1\r\nHost: test\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const greedy = send(range + range);
  await until(() => (refusals.totals.get('memory') ?? 0) > 0);
  assert.equal(refusals.totals.get('memory'), 1);
  const small = await ask(server.port, '/v3/kv/range', { body: JSON.stringify({ key: b64('k1') }) });
  assert.equal(small.status, 200);
  const closed = new Promise((resolve) => greedy.once('close', resolve));
  greedy.resume();
  await closed;
  assert.ok(greedy.bytesRead < KEYS * 1_000_000);
});

test("a body that comes in crumbs for seconds is taken from Node's own fetch", async () => {
  await startWith(new MemoryBudget());
  let left = 600;
  const body = new ReadableStream({
    async pull(controller) {
      if (left-- === 0) return controller.close();
      controller.enqueue(Buffer.from('x'));
      await new Promise((resolve) => setTimeout(resolve, 4));
    },
  });
  const init = { method: 'PUT', body, duplex: 'half' } as RequestInit;
  const response = await fetch(`http://127.0.0.1:${server.port}/v1/kv/crumbs`, init);
  assert.equal(response.status, 201);
});
