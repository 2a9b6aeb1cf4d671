/** A visitor stays with the version of its page, whichever caller carries its next request. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, get } from 'node:http';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { listen } from '../../support/musterd-proxy.ts';
import { setRoutes } from '../../support/routing.ts';
import { createInstance, setUpStage, VERSIONS, type Version } from './stage.ts';

const stage = setUpStage();

type Fields = Record<string, string>;
type Answer = { body: string; headers: Record<string, unknown> };
type Caller = (host: string, path: string, headers: Fields) => Promise<Answer>;

const PROXIES = VERSIONS.map(
  (version): Caller =>
    (host, path, headers) =>
      stage.call(version, host, { path, headers }),
);
const CALLERS: Caller[] = [
  ...PROXIES,
  async (host, path, headers) => {
    const response = await stage.muster.fetch(`http://${host}${path}`, { headers });
    const fields = { ...Object.fromEntries(response.headers), 'set-cookie': response.headers.getSetCookie() };
    return { body: await response.text(), headers: fields };
  },
  async (host, path, headers) => {
    const [response] = await once(
      get(`http://${host}${path}`, { headers, agent: stage.muster.agent }),
      'response',
    );
    return { body: await text(response), headers: response.headers };
  },
];

const PAGE = { accept: 'text/html,*/*', 'sec-fetch-dest': 'document' };
const INSECURE_PAGE = { accept: 'text/html,*/*', 'user-agent': 'Mozilla/5.0' };
const OWN_HEADERS = {
  'content-type': 'text/html',
  'set-cookie': 'own=1',
  'cache-control': 'public, s-maxage=60, no-transform',
  'cdn-cache-control': 'max-age=60',
};
/** With this share, or with 100 less this share, no draw of a test goes the other way. */
const TINY = 1e-9;
let sites = 0;

/** Each version has the page `/`, and two scripts of its own. Below `/app`, it answers unknown paths with the page. */
async function createSite(protocol: Version = 'HTTP/1.1', callers = CALLERS) {
  const name = `site-${++sites}`;
  const deploy = async (version: string) => {
    const server = createInstance(protocol, ({ url = '', headers }, response) => {
      if (headers['if-none-match']) response.writeHead(304).end();
      else if (url.endsWith(`${version}.js`) || url.endsWith(`${version}.svg`))
        response.end(`script ${version}`);
      else if (url === '/' || url.startsWith('/app')) response.writeHead(200, OWN_HEADERS).end(version);
      else response.writeHead(404, { 'content-length': 8 }).end(`not in ${version}`);
    });
    const { port, kill } = await listen(server);
    const url = `${protocol === 'HTTP/2' ? 'h2c' : 'http'}://127.0.0.1:${port}`;
    await stage.muster.services.register({ name, url, version, ttl: '10m', shutdown: false });
    return kill;
  };
  await deploy('1');
  const killCanary = await deploy('2');

  const callAll = (headers: Fields, path = '/') =>
    Promise.all(callers.map((call) => call(`${name}.muster`, path, headers)));
  return {
    deploy,
    killCanary,
    callAll,
    setShare(share: number) {
      const to = [{ weight: 100 - share }, { version: '2', weight: share }];
      return setRoutes(stage.muster, name, [{ to: to.slice(share === 100 ? 1 : 0) }]);
    },
    /** Returns the different answers that the callers get. */
    ask: async (headers: Fields, path?: string) =>
      [...new Set((await callAll(headers, path)).map(({ body }) => body))].join(),
    /** Loads a page, and returns the cookie. */
    visit: async (cookie = '') => readCookie((await callAll({ ...PAGE, cookie }))[0] as Answer),
  };
}

const readCookie = ({ headers }: Answer) => /muster-[^;]+/.exec(String(headers['set-cookie']))?.[0] ?? '';

test('only a page gets the cookie, only while versions share the calls, and no cache may keep it', async () => {
  const { setShare, callAll } = await createSite();
  const assertUnchanged = async (request: Fields) => {
    for (const { headers } of await callAll(request))
      for (const [name, value] of Object.entries(OWN_HEADERS)) assert.equal(String(headers[name]), value);
  };

  await setShare(50);
  for (const request of [PAGE, INSECURE_PAGE, { ...PAGE, 'if-none-match': '"of either version"' }])
    for (const { headers } of await callAll(request)) {
      assert.match(
        String(headers['set-cookie']),
        /^own=1,muster-\w+=[\w.]+; Path=\/; HttpOnly; SameSite=Lax$/,
      );
      assert.equal(headers['cache-control'], 'private, no-cache, no-transform');
      assert.equal(headers['cdn-cache-control'], 'no-store');
    }
  await assertUnchanged({ accept: 'text/html', 'user-agent': 'Java/21' });
  await assertUnchanged({ ...INSECURE_PAGE, accept: '*/*' });
  await assertUnchanged({ ...PAGE, 'sec-fetch-dest': 'empty' });

  for (const share of [0, 100]) {
    await setShare(share);
    await assertUnchanged(PAGE);
  }
});

test("a login provider's form, which comes without the cookie, does not replace the cookie", async () => {
  const post: Caller = (host, path, headers) =>
    stage.call('HTTP/1.1', host, { method: 'POST', path, headers });
  const { setShare, visit } = await createSite('HTTP/1.1', [post]);
  await setShare(50);
  assert.equal(await visit(), '');
});

test('a visitor moves only with a new page, or when its version loses its share or its instances', async () => {
  const { setShare, ask, visit, killCanary } = await createSite();
  await setShare(TINY);
  const old = await visit();

  await setShare(100 - TINY);
  assert.equal(await ask({ cookie: `a=b; ${old}; c=d` }), '1');
  assert.equal(await ask({ ...PAGE, 'sec-fetch-dest': 'iframe', cookie: old }), '1');
  assert.equal(await ask({ cookie: old.replace(/\w+$/, 'abc') }), '1', 'a cookie of an earlier rollout');
  assert.equal(await ask({ ...PAGE, cookie: old }), '2');
  const cookie = await visit(old);

  await setShare(100);
  assert.equal(await ask({ cookie: old }), '2');
  await setShare(0);
  assert.equal(await ask({ cookie }), '1');
  assert.equal(await ask({ ...PAGE, cookie, 'if-none-match': '"of 2"' }), '1');

  await setShare(TINY);
  assert.equal(await ask({ cookie }), '2');
  const neighbour = await createSite();
  await neighbour.setShare(TINY);
  assert.equal(await neighbour.ask({ cookie }), '1', 'another service on the same host');

  killCanary();
  assert.equal(await ask({ cookie }), '1');
});

for (const protocol of VERSIONS)
  test(`a fingerprinted script comes from the version that has it (${protocol})`, async () => {
    const { setShare, ask, deploy, killCanary } = await createSite(
      protocol,
      protocol === 'HTTP/2' ? PROXIES : CALLERS,
    );
    await deploy('3');
    for (const share of [0, 50, 100]) {
      await setShare(share);
      for (const version of '123')
        for (const folder of ['assets', 'app'])
          assert.equal(await ask({}, `/${folder}/index-Bx7_kQa${version}.js`), `script ${version}`);
    }
    assert.equal(await ask({}, '/assets/logo-Bx7_kQa1.svg'), 'script 1');
    assert.equal(await ask({}, '/assets/index-Bx7_kQa4.js'), 'not in 2');
    assert.equal(await ask({}, '/assets/v1.js'), 'not in 2');

    await setShare(0);
    killCanary();
    assert.match(await ask({}, '/assets/index-Bx7_kQa2.js'), /^(not in [13],?)+$/);
  });

test('a connection with a login follows the version of the page, and asks no other for a script', async (t) => {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.after(() => agent.destroy());
  const callWithLogin: Caller = async (host, path, given) => {
    const headers = { ...given, host, authorization: 'Negotiate alice' };
    const [response] = await once(
      get({ host: '127.0.0.1', port: stage.proxy.port, path, headers, agent }),
      'response',
    );
    return { body: await text(response), headers: response.headers };
  };
  const callers = [...PROXIES];
  const { setShare, visit, ask } = await createSite('HTTP/1.1', callers);
  await setShare(100 - TINY);
  const cookie = await visit();
  await setShare(TINY);

  callers.fill(callWithLogin);
  const script = { cookie, 'sec-fetch-dest': 'script' };
  assert.equal(await ask({}), '1');
  assert.equal(await ask(script, '/2.js'), 'script 2');
  assert.equal(await ask(script, '/1.js'), 'not in 2');
});
