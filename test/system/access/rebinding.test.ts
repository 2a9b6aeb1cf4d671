/** Servers that listen on all addresses, as in a container, and a page whose site has pointed its own name at them. */
import assert from 'node:assert/strict';
import { request } from 'node:http';
import { test } from 'node:test';
import { connectEtcd } from '@muster/etcd-client';
import { Child } from '../../support/child.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { GATEWAY } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

/** What Chromium sends with a GET to the page's own host. */
const PAGE = {
  'user-agent': 'Mozilla/5.0 (X11; Linux x86_64)',
  'accept-language': 'en-US,en;q=0.9',
  'accept-encoding': 'gzip, deflate',
};
const SOCKET = {
  connection: 'upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
};

type Call = { readonly method?: string; readonly body?: string; readonly headers?: object };

/** Returns the status of a request from a page at `name`, or from a program that calls that name. */
function ask(who: 'page' | 'program', name: string, port: number, path: string, call: Call = {}) {
  const { method = 'GET', body } = call;
  const host = `${name}:${port}`;
  const hasOrigin = method !== 'GET' || call.headers === SOCKET;
  const ofPage = { ...PAGE, referer: `http://${host}/`, ...(hasOrigin && { origin: `http://${host}` }) };
  const headers = { host, ...(who === 'page' && ofPage), ...call.headers };
  return new Promise<number | undefined>((resolve, reject) => {
    const sent = request({ host: '127.0.0.1', port, path, method, headers, agent: false });
    const settle = ({ statusCode }: { statusCode?: number | undefined }) => {
      resolve(statusCode);
      sent.destroy();
    };
    sent.on('response', settle).on('upgrade', settle).on('error', reject).end(body);
  });
}

const CALLS: readonly (readonly [path: string, call?: Call])[] = [
  ['/v1/kv/key', { method: 'PUT', body: 'value' }],
  ['/v1/kv/key'],
  ['/v1/watch?prefix=k', { headers: { accept: 'text/event-stream' } }],
  ['/v3/kv/range', { method: 'POST', body: '{"key":"a2V5"}' }],
  ['/v3/watch', { headers: SOCKET }],
  ['/metrics'],
];

test('only a page under a name that a stranger can own is refused, and only where it needs no login', async (t) => {
  const [member = 0, consul = 0, metrics = 0, gateway = 0] = await freePorts(4);
  const flags = [
    `--listen-client-urls=http://0.0.0.0:${member}`,
    `--advertise-client-urls=http://m1.company.example:${member}`,
    `--listen-consul-urls=http://0.0.0.0:${consul}`,
    `--listen-metrics-urls=http://0.0.0.0:${metrics}`,
    '--bcrypt-cost=4',
  ];
  const cluster = await startMuster(1, { flags });
  t.after(() => cluster.close());
  const endpoint = `127.0.0.1:${member}`;
  const listen = `--listen-urls=http://0.0.0.0:${gateway}`;
  const child = new Child(process.execPath, [GATEWAY, `--endpoints=${endpoint}`, listen]);
  t.after(() => child.stop('SIGKILL'));
  await child.ready(() => ask('program', 'localhost', gateway, '/version'));

  const calls = [
    ...[member, gateway].flatMap((port) => CALLS.map((call) => [port, ...call] as const)),
    [consul, '/v1/catalog/services'] as const,
    [metrics, '/metrics'] as const,
  ];
  for (const [port, path, call] of calls) {
    assert.equal(await ask('page', 'evil.example', port, path, call), 421, path);
    assert.ok(Number(await ask('program', 'registry.company.example', port, path, call)) < 300, path);
    assert.ok(Number(await ask('page', 'muster', port, path, call)) < 300, path);
  }
  assert.equal(await ask('page', 'm1.company.example', member, '/v1/kv/key'), 200);

  const remote = connectEtcd({ endpoints: [endpoint] });
  t.after(() => remote.close());
  await remote.api.userAdd({ name: 'root', password: 'secret' });
  await remote.api.userGrantRole({ user: 'root', role: 'root' });
  await remote.api.authEnable();
  for (const port of [member, gateway])
    await until(async () =>
      assert.equal(await ask('page', 'console.company.example', port, '/v1/kv/key'), 401),
    );
  assert.equal(await ask('page', 'evil.example', consul, '/v1/catalog/services'), 421);
});
