/** The suites that `tests.test.ts` runs in the example's folder. They use the globals of Jest, which the caller defines. */

/** Every way to call by name. Each resolves with the text of the answer to a POST. */
const CALLERS = `
let muster, client, view;
const post = { method: 'POST', body: 'hello' };
const text = async (response) => (await response).text();
const data = async (url, options) => (await axios.post(url, 'hello', { proxy: false, ...options })).data;
const callers = {
  'muster.fetch': (url) => text(client.fetch(url, post)),
  'fetch with install()': (url) => text(fetch(url, post)),
  'fetch with muster.dispatcher': (url) => text(fetch(url, { ...post, dispatcher: client.dispatcher })),
  'axios with install()': (url) => data(url),
  'axios with muster.agent': (url) => data(url, { httpAgent: client.agent, httpsAgent: client.agent }),
};
const eachCaller = (title, check) => {
  for (const [name, call] of Object.entries(callers)) {
    test(name + ' ' + title, async () => {
      const uninstall = name.endsWith('install()') ? client.install() : () => {};
      await check(call, name).finally(uninstall);
    });
  }
};
let realCalls = 0;
beforeAll(async () => {
  muster = await startMuster();
  client = connect({ endpoints: muster.url, logger: { debug() {}, info() {}, warn() {}, error() {} } });
  await muster.standIn('orders', async (request) => {
    realCalls++;
    const { pathname, search } = new URL(request.url);
    return new Response('real ' + pathname + search + ' ' + (await request.text()));
  });
  view = await client.services.discover('orders');
});
afterAll(async () => {
  await client.close();
  await muster.close();
});
const codeOf = (error) => error.cause?.code ?? error.code;
`;

export const IN_JEST = `${CALLERS}
eachCaller('reaches an instance', async (call) => {
  assert.equal(await call('http://orders.muster/a?b'), 'real /a?b hello');
  assert.equal(await call(view.instances[0].url), 'real / hello');
  assert.equal(await call('http://nobody.muster/').catch(codeOf), 'NO_INSTANCE');
});

test('the packages share one SDK', async () => {
  await expect(muster.client.fetch('http://nobody.muster/')).rejects.toBeInstanceOf(MusterError);
  await expect((await client.services.discover('nobody')).fetch('/')).rejects.toBeInstanceOf(MusterError);
  assert.equal(typeof registerResolver, 'function');
});

test('fake timers that advance stop no call', async () => {
  jest.useFakeTimers({ advanceTimers: true });
  try {
    await muster.standIn('billing', () => new Response('billed'));
    assert.equal(await text(client.fetch('http://billing.muster/')), 'billed');
  } finally {
    jest.useRealTimers();
  }
});
`;

/** It needs `mock(origin)`, which makes a POST to `/mocked` answer `mock <body>`, and lets other paths pass. */
export const UNDER_MOCKS = `${CALLERS}
for (const origin of ['http://orders.muster', 'https://orders.muster', 'http://unregistered.muster']) {
  eachCaller('gets the mock of ' + origin, async (call) => {
    mock(origin);
    const before = realCalls;
    assert.equal(await call(origin + '/mocked'), 'mock hello');
    assert.equal(realCalls, before);
  });
}

eachCaller('passes through to an instance', async (call, name) => {
  mock('http://orders.muster');
  if (replacesAgents && name === 'axios with install()') {
    await assert.rejects(call('http://orders.muster/a'), /ENOTFOUND orders.muster: use muster.agent/);
    return;
  }
  assert.equal(await call('http://orders.muster/a?b'), 'real /a?b hello');
  assert.equal(await call(view.instances[0].url), 'real / hello');
  assert.equal(await call('http://nobody.muster/').catch(codeOf), 'NO_INSTANCE');
});

test('a view gets the mock, and passes a large body through', async () => {
  mock('http://orders.muster');
  assert.equal(await text(view.fetch('/mocked', post)), 'mock hello');
  const body = 'x'.repeat(1_000_000);
  assert.equal((await text(view.fetch('/a', { method: 'PUT', body }))).length, 'real /a '.length + body.length);
});

test('a call that passes through keeps its affinity', async () => {
  for (const id of ['a', 'b', 'c']) await muster.standIn('shards/' + id, () => new Response(id));
  const shards = await client.services.discover('shards');
  for (const affinity of '0123456789') {
    assert.equal(await text(client.fetch('http://shards.muster/', { affinity })), shards.pick({ affinity }).id);
  }
});

test('an upgraded connection passes through', async () => {
  const server = http.createServer().listen(0, '127.0.0.1');
  server.on('upgrade', (_, socket) => {
    socket.write('HTTP/1.1 101 Switching Protocols\\r\\nConnection: Upgrade\\r\\nUpgrade: echo\\r\\n\\r\\n');
    socket.on('error', () => {}).once('data', (data) => socket.end(data));
  });
  await once(server.unref(), 'listening');
  await muster.register('echo/e1', { url: 'http://127.0.0.1:' + server.address().port });
  const headers = { connection: 'upgrade', upgrade: 'echo' };
  const ways = [
    async () => (await client.dispatcher.upgrade({ origin: 'http://echo.muster', path: '/', protocol: 'echo' })).socket,
    async () => (await once(http.get('http://echo.muster/', { headers, agent: client.agent }), 'upgrade'))[1],
  ];
  for (const upgrade of ways) {
    const socket = await upgrade();
    socket.write('ping');
    assert.equal(String(await once(socket, 'data')), 'ping');
    socket.destroy();
  }
  server.close();
});
`;

export const MSW = `
const server = setupServer();
beforeAll(() => server.listen({ onUnhandledRequest: 'bypass', onUnhandledFrame: 'bypass' }));
afterAll(() => server.close());
const mock = (origin) =>
  server.resetHandlers(
    msw.http.post(origin + '/mocked', async ({ request }) => new Response('mock ' + (await request.text()))),
  );
`;

export const NOCK = `
afterAll(() => nock.restore());
const mock = (origin) => {
  nock.cleanAll();
  // nock 15 passes a Request, and nock 14 the path and the body.
  const answer = async (request, body) => 'mock ' + (body ?? (await request.text()));
  const reply = replacesAgents ? answer : (request) => answer(request);
  nock(origin, { allowUnmocked: true }).post('/mocked').reply(200, reply);
};
`;
