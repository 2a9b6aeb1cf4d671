import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { type TestContext, test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { until } from '../../../../test/support/until.ts';
import { ClientPort } from '../client-port.ts';
import { ConnectionLimiter } from '../connections/connection-limiter.ts';

const OPTIONS = { timeout: 30_000 };

/** Opens a port that answers each request at its end, and a client with the given flow-control window. */
async function start(t: TestContext, initialWindowSize = 65_535) {
  const budget = new MemoryBudget(100_000);
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: {
      request: (req, res) => {
        if (req.url === '/tiny') for (let i = 0; i < 50; i++) res.write('x');
        req.resume().on('end', () => res.end('hello'));
      },
      shouldUpgrade: () => false,
      upgrade() {},
    },
    limits: { headerBytes: 16_384, headersTimeoutMs: 60_000 },
    connectionLimiter: new ConnectionLimiter(1),
    budget,
  });
  const session = connect(`http://${port.addresses[0]}`, { settings: { initialWindowSize } });
  t.after(() => {
    session.destroy();
    port.destroy();
  });
  await once(session, 'localSettings');
  return { session, budget };
}

test(
  'requests whose short responses are never read are charged, evicted and released',
  OPTIONS,
  async (t) => {
    const { session, budget } = await start(t, 0);
    const first = session.request();
    await once(first, 'response');
    assert.ok(budget.used > 0);
    const evicted = once(first, 'error');
    for (let i = 0; i < 10; i++)
      session
        .request()
        .on('error', () => {})
        .resume();
    assert.match(String(await evicted), /ENHANCE_YOUR_CALM/);
    session.settings({ initialWindowSize: 65_535 });
    await until(() => budget.used === 0);
  },
);

test('tiny writes that wait in a response are charged one by one', OPTIONS, async (t) => {
  const { session, budget } = await start(t, 0);
  const request = session.request({ ':path': '/tiny' });
  await once(request, 'response');
  assert.ok(budget.used > 40_000, `${budget.used} bytes`);
  session.settings({ initialWindowSize: 65_535 });
  await once(request.resume(), 'end');
});
