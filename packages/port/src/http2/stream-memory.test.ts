import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Http2Server } from 'node:http2';
import { type TestContext, test } from 'node:test';
import { ByteBudget } from '@muster/base';
import { ClientPort } from '../client-port.ts';
import { Places } from '../places.ts';

const OPTIONS = { timeout: 30_000 };

/** Opens a port that answers each request at its end, and a client with the given flow-control window. */
async function start(t: TestContext, initialWindowSize = 65_535) {
  const budget = new ByteBudget(100_000);
  const attach = (server: Http2Server) =>
    server.on('stream', (stream, headers) => {
      if (headers['content-type'] !== 'application/grpc') return;
      stream.on('error', () => {});
      stream.resume().on('end', () => stream.closed || stream.respond());
    });
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: {
      request: (req, res) => req.resume().on('end', () => res.end('hello')),
      shouldUpgrade: () => false,
      upgrade() {},
    },
    grpc: { http2Options: {}, attach, endStreams() {} },
    limits: { headerBytes: 16_384, headersTimeoutMs: 60_000 },
    places: new Places(1),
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
    while (budget.used > 0 && !t.signal.aborted) await new Promise((resolve) => setImmediate(resolve));
  },
);

for (const type of ['application/grpc', 'text/plain']) {
  test(`large trailers reset a stream of type ${type}, and small ones do not`, OPTIONS, async (t) => {
    const { session } = await start(t);
    const send = (length: number) => {
      const stream = session.request({ ':method': 'POST', 'content-type': type }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ note: 'n'.repeat(length) }));
      return once(stream.end(), 'response');
    };
    await assert.rejects(send(5000), /ENHANCE_YOUR_CALM/);
    assert.equal((await send(100))[0][':status'], 200);
  });
}
