/** Who may follow a configuration, and whose answers count, with logins on. The tests run in order. */
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { prefixEnd, utf8 } from '@muster/base';
import type { ConfigSelection, LoginResult, ScopedToken } from '@muster/contract';
import { askConfigs, SocketReader } from '../support/config-reader.ts';
import { base64 } from '../support/etcd-json.ts';
import { callRest } from '../support/reports.ts';
import { until } from '../support/until.ts';
import { addUser, enableAuth, PASSWORD } from '../support/users.ts';

/** `store` is where users are changed, which for a gateway is behind its back. */
type Server = { readonly url: string; readonly store: string };

/** Adds the users that the tests expect, and turns logins on. */
export async function addConfigUsers(store: string): Promise<void> {
  await addUser(store, 'viewer', PASSWORD, { 'config/': 'READ', '/muster/': 'READ' });
  await addUser(store, 'leaver', PASSWORD, { 'config/': 'READ' });
  await addUser(store, 'orders', PASSWORD, {
    'config/orders': 'READ',
    '/muster-secrets/configs/default/orders-db': 'READ',
    '/muster/default/services/orders/': 'READWRITE',
  });
  await enableAuth(store, PASSWORD);
}

export function configAccessTests(getServer: () => Server): void {
  const tokens: Record<string, string> = {};
  before(async () => {
    for (const name of ['root', 'viewer', 'leaver', 'orders']) {
      const login = { name, password: PASSWORD };
      tokens[name] = (
        await callRest<LoginResult>(`${getServer().url}/v1/auth/login`, undefined, 'POST', login)
      ).token;
    }
  });

  const ask = (user: string, request: string, body?: string) =>
    askConfigs(getServer().url, request, {
      token: tokens[user] as string,
      headers: { prefer: body ? 'wait' : '' },
      ...(body && { body }),
    });
  const follow = (user: string, selection: ConfigSelection) =>
    SocketReader.open(getServer().url, selection, tokens[user]);

  test('a viewer cannot stop a change, nor pass for an instance', async () => {
    await ask('root', 'PUT /orders', '{"n":1}');
    const instances = [{ service: 'orders', id: 'a' }];
    const viewer = await follow('viewer', { names: ['orders'], reader: { id: 'v', instances } });
    await viewer.next('taken');

    const { body } = await ask('root', 'PUT /orders', '{"n":2}');
    assert.deepEqual([body.state, body.readers.total], ['promoted', 0]);
    assert.equal((await viewer.next()).step, 'take');
    await viewer.leave();
  });

  test('a reader is an instance only of a service that it may register', async () => {
    const instances = ['payments', 'orders'].map((service) => ({ service, id: 'a' }));
    const reader = await follow('orders', { names: ['orders'], reader: { id: 'r', instances } });
    await reader.next('taken');

    const { readers } = (await ask('viewer', 'GET /orders/readers')).body;
    assert.deepEqual(
      readers.map(({ service }: { service: string }) => service),
      ['orders'],
    );
    await reader.leave();
  });

  test('a reader refuses a layer that it may not read, and is cut off if that is forced', async () => {
    const reader = await follow('orders', { names: ['orders'], ns: 'prod', reader: { id: 'r' } });
    await reader.next('taken');

    const refused = await ask('root', 'PUT /orders?ns=prod', '{"n":"classified"}');
    assert.equal(refused.status, 422);
    assert.match(refused.body.detail, /may not read/);

    const headers = { prefer: 'respond-async' };
    const forced = { token: tokens.root as string, headers, body: '{"n":"classified"}' };
    await askConfigs(getServer().url, 'PUT /orders?ns=prod&force=true&now=true', forced);
    assert.equal((await reader.watcher.find('end')).problem?.code, 'PERMISSION_DENIED');
    assert.doesNotMatch(JSON.stringify(reader.watcher.frames), /classified/);
    await reader.leave();
  });

  test("a secret's reader may quote it, so only those who may read it see the reason", async () => {
    await ask('root', 'PUT /orders-db?secret=true', '{"password":"old"}');
    const reader = await follow('orders', { names: ['orders-db'], reader: { id: 'r' } });
    await reader.next('taken');

    const refusing = ask('root', 'PUT /orders-db', '{"password":"classified"}');
    await reader.next('refused', 'classified is too short');
    assert.match((await refusing).body.detail, /classified is too short/);
    await reader.next('refused', 'classified, again');
    await until(async () => (await ask('root', 'GET /orders-db/readers')).text.includes('classified, again'));

    for (const path of ['readers', 'rollout', 'versions']) {
      const { status, text } = await ask('viewer', `GET /orders-db/${path}`);
      assert.equal(status, 200);
      assert.doesNotMatch(text, /classified/, path);
    }
    const viewer = await follow('viewer', { names: ['orders-db'] });
    assert.equal((await viewer.watcher.find('end')).problem?.code, 'PERMISSION_DENIED');
    await Promise.all([viewer.leave(), reader.leave()]);
  });

  test("a page's token follows its configuration with its layers, and never a secret", async () => {
    await ask('root', 'PUT /banner', '{"text":"hello","color":"red"}');
    const asked = { configs: ['banner', 'orders-db'] };
    const path = `${getServer().url}/v1/auth/tokens?ns=prod`;
    tokens.page = (await callRest<ScopedToken>(path, tokens.root, 'POST', asked)).token;
    const page = await follow('page', { names: ['banner'], ns: 'prod', reader: { id: 'p' } });
    await page.next('taken');

    assert.equal((await ask('root', 'PUT /banner?ns=prod', '{"text":"sale"}')).body.readers.total, 0);
    assert.deepEqual((await page.next()).value, { text: 'sale', color: 'red' });

    await ask('root', 'PUT /banner?ns=staging', '{"text":"classified"}');
    const { etag } = await ask('page', 'GET /banner?ns=prod');
    const before = `/banner?ns=prod&before=${encodeURIComponent(etag)}`;
    for (const denied of ['/orders-db', '/banner?ns=staging', '/banner/versions', before])
      assert.equal((await ask('page', `GET ${denied}`)).status, 403, denied);
    await page.leave();
  });

  test('a revoked permission ends a subscription before the next value, and no other', async () => {
    const { url, store } = getServer();
    const change = async (path: string, body: object) => {
      const init = {
        method: 'POST',
        headers: { authorization: tokens.root as string },
        body: JSON.stringify(body),
      };
      assert.equal((await fetch(`${store}/v3/auth/role/${path}`, init)).status, 200);
    };
    const [ended, kept] = [
      await follow('leaver', { names: ['flags'] }),
      await follow('leaver', { names: ['banner'] }),
    ];
    await Promise.all([ended.next(), kept.next()]);

    await change('grant', { name: 'leaver', perm: { key: base64('config/banner') } });
    await change('revoke', {
      role: 'leaver',
      key: base64('config/'),
      range_end: base64(prefixEnd(utf8('config/'))),
    });
    await callRest(`${url}/v1/configs/flags`, tokens.root, 'PUT', { n: 'classified' });
    assert.equal((await ended.watcher.find('end')).problem?.code, 'PERMISSION_DENIED');
    assert.doesNotMatch(JSON.stringify(ended.watcher.frames), /classified/);

    await ask('root', 'PUT /banner', '{"text":"again"}');
    assert.deepEqual((await kept.next()).value, { text: 'again' });
    await Promise.all([ended.leave(), kept.leave()]);
  });
}
