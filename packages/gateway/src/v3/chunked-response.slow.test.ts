import assert from 'node:assert/strict';
import { type IncomingMessage, request } from 'node:http';
import { afterEach, test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { RealClock } from '../../../../test/support/real-clock.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { ask, startServer, type TestServer } from '../../test/gateway-harness.ts';

const VALUE = new Uint8Array(10_000).fill(7);
const KEYS = 2000;
const ALL = '{"key":"AA==","range_end":"AA=="}';

let server: TestServer;
afterEach(() => server.stop());

function filled(): StoreApi {
  const api = new StoreApi(new RealClock());
  for (let i = 0; i < KEYS; i++) {
    api.machine.apply({ type: 'put', put: { key: Buffer.from(`key ${i}`), value: VALUE } });
  }
  return api;
}

/** Requests all keys and returns the response without reading it. */
function unread(port: number): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const options = { port, host: '127.0.0.1', path: '/v3/kv/range', method: 'POST', agent: false };
    request(options, resolve).on('error', reject).end(ALL);
  });
}

test('who takes a long answer slowly gets all of it, and what is held for him is counted', async () => {
  const budget = new MemoryBudget();
  server = await startServer({ api: filled(), budget });
  const answer = await unread(server.port);
  assert.equal(answer.statusCode, 200);
  assert.ok(budget.used > KEYS * VALUE.length, `${budget.used} bytes are counted`);
  const small = await ask(server.port, '/v3/kv/range', { body: '{"key":"a2V5IDE="}' });
  assert.equal((small.json as { count: string }).count, '1');
  let text = '';
  for await (const chunk of answer.setEncoding('latin1')) text += chunk;
  const { kvs, count } = JSON.parse(text) as { kvs: unknown[]; count: string };
  assert.deepEqual([kvs.length, count], [KEYS, String(KEYS)]);
  assert.equal(budget.used, 0);
});

test('who asks for long answers and reads none loses them when there is no room', async () => {
  const budget = new MemoryBudget(50_000_000);
  server = await startServer({ api: filled(), budget });
  const answers = await Promise.all([1, 2, 3, 4].map(() => unread(server.port)));
  assert.ok(budget.used <= 50_000_000);
  const ends = answers.map(
    (answer) =>
      new Promise((resolve) =>
        answer
          .on('error', () => resolve('cut'))
          .on('end', resolve)
          .resume(),
      ),
  );
  assert.ok((await Promise.all(ends)).includes('cut'));
  assert.equal(budget.used, 0);
});
