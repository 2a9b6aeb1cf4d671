/** Discovery by prefix, and registrations that race, as they must work at a member and at a gateway in front of any store. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { Prng } from '@muster/base';
import type { Instance, InstanceList, ObserverList, ServiceList } from '@muster/contract';
import { connect } from '@muster/sdk';
import { applyAccess } from '../support/access.ts';
import { CutProxy } from '../support/cut-proxy.ts';
import { post } from '../support/etcd-json.ts';
import { MUSTERCTL } from '../support/programs.ts';
import { SEED } from '../support/stress.ts';
import { until } from '../support/until.ts';

/** `url` serves `/v1`, and `store` is the cluster behind it. Users are off at first, and the last test turns them on. */
type Target = { readonly url: string; readonly store: string };

const toNames = (instances: readonly Instance[]) => instances.map(({ service, id }) => `${service}/${id}`);

export function discoveryTests(getTarget: () => Target): void {
  let token: string | undefined;
  const ask = (method: string, path: string, body?: object, headers: Record<string, string> = {}) =>
    fetch(getTarget().url + path, {
      method,
      headers: {
        'content-type': 'application/json',
        ...(token && { authorization: `Bearer ${token}` }),
        ...headers,
      },
      body: body ? JSON.stringify(body) : null,
    });
  const read = async <T>(path: string, headers?: Record<string, string>): Promise<T> =>
    (await ask('GET', path, undefined, headers)).json() as Promise<T>;
  const toPath = (name: string) => `/v1/services/${name.replace('/', '/instances/')}`;
  const register = async (name: string, fields: object = {}) => {
    const response = await ask('PUT', toPath(name), {
      url: 'http://10.0.0.1:80',
      permanent: true,
      ...fields,
    });
    assert.ok(response.ok, await response.text());
  };

  test('the view of a prefix is the union of the views of its services, through reconnections', async (t) => {
    const { url } = getTarget();
    const prng = new Prng(`prefix ${SEED}`);
    const proxy = await CutProxy.start(url, prng, 6000);
    t.after(() => proxy.close());
    await using cut = connect({ endpoints: proxy.url });
    await using direct = connect({ endpoints: url });
    const services = ['t', 't-', 't-1', 't-1.a', 't-10', 't-2', 't.', 't0', 'u-1'];
    const open = async (prefix: string, filter: { zone?: string }) => ({
      prefix,
      filter,
      view: await cut.services.discover(`${prefix}*`, filter),
      parts: await Promise.all(
        services
          .filter((name) => name.startsWith(prefix))
          .map((name) => direct.services.discover(name, filter)),
      ),
    });
    const cases = await Promise.all([open('t-', {}), open('t-1', { zone: 'a' }), open('t', {})]);
    const sort = (instances: readonly Instance[]) => instances.map((own) => JSON.stringify(own)).sort();

    for (let round = 0; round < 4; round++) {
      proxy.cutting = true;
      for (let step = 0; step < 15; step++) {
        const name = `${prng.pick(services)}/${prng.pick(['a', 'b'])}`;
        const fields = { zone: prng.pick(['a', 'b']), status: prng.pick(['up', 'up', 'draining']) };
        await (prng.float() < 0.3 ? ask('DELETE', toPath(name)) : register(name, fields));
        if (step === 7) proxy.cutAll();
      }
      proxy.cutting = false;
      for (const { prefix, filter, view, parts } of cases) {
        const query = new URLSearchParams({ service: `${prefix}*`, ...filter });
        const { instances } = await read<InstanceList>(`/v1/instances?${query}`);
        await until(() => {
          assert.deepEqual(sort(view.all), sort(instances));
          assert.deepEqual(sort(view.all), sort(parts.flatMap(({ all }) => all)));
          assert.deepEqual(sort(view.instances), sort(parts.flatMap((part) => part.instances)));
        });
      }
    }
  });

  test('overrides without a precondition all succeed, however many race', async () => {
    await register('raced/a');
    const patches = Array.from({ length: 24 }, (_, i) => ask('PATCH', toPath('raced/a'), { weight: i + 2 }));
    assert.deepEqual(new Set((await Promise.all(patches)).map(({ status }) => status)), new Set([200]));
  });

  test('registrations that are refused leave no lease', async () => {
    const listLeases = async () => (await read<{ leases: string[] }>('/v1/leases')).leases.length;
    for (const namesLease of [true, false]) {
      const before = await listLeases();
      const claim = (i: number) => {
        const fields = { url: `http://10.0.0.1:${i}`, ttl: '1h', ...(namesLease && { leaseId: `c${i}` }) };
        return ask('PUT', toPath(`claimed/${namesLease}`), fields, { 'if-none-match': '*' });
      };
      const statuses = (await Promise.all([1, 2, 3, 4, 5].map(claim))).map(({ status }) => status);
      assert.deepEqual(statuses.sort(), [201, 412, 412, 412, 412]);
      assert.equal(await listLeases(), before + 1);
    }
  });

  test('a login that may read only a prefix finds and follows it through each interface', async (t) => {
    const { url, store } = getTarget();
    for (const name of ['payments/a', 'payments-eu/a', 'payments.us/a']) await register(name, { zone: 'eu' });
    for (const name of ['root', 'router']) await post(store, '/v3/auth/user/add', { name, password: 'pw' });
    await post(store, '/v3/auth/role/add', { name: 'root' });
    await post(store, '/v3/auth/user/grant', { user: 'root', role: 'root' });
    await applyAccess(store, { services: { router: { calls: ['payments-*'], keys: ['app/*'] } } });
    await post(store, '/v3/auth/enable', {});
    const logIn = async (name: string) =>
      ((await (await ask('POST', '/v1/auth/login', { name, password: 'pw' })).json()) as { token: string })
        .token;
    token = await logIn('root');
    const router = { authorization: `Bearer ${await logIn('router')}` };
    assert.equal((await ask('PUT', '/v1/kv/app/a', {}, router)).status, 201);

    const minted = await ask('POST', '/v1/auth/tokens', { services: ['payments-*'] }, router);
    const scoped = ((await minted.json()) as { token: string }).token;
    assert.equal((await ask('POST', '/v1/auth/tokens', { services: ['payments*'] }, router)).status, 403);
    for (const headers of [router, { authorization: `Bearer ${scoped}` }]) {
      const { services } = await read<ServiceList>('/v1/services?prefix=payments-', headers);
      assert.deepEqual(
        services.map(({ name }) => name),
        ['payments-eu'],
      );
      const { instances } = await read<InstanceList>('/v1/instances?service=payments-*', headers);
      assert.deepEqual(toNames(instances), ['payments-eu/a']);
      for (const path of ['/v1/services', '/v1/services?prefix=payments', '/v1/instances?service=payments*'])
        assert.equal((await ask('GET', path, undefined, headers)).status, 403, path);
    }
    const refusal = await read<{ detail: string }>('/v1/instances?service=pay*', router);
    // Only a member knows the access file's line for a refusal.
    if (url === store) assert.match(refusal.detail, /calls: \["pay\*"\]/);

    await using caller = connect({ endpoints: url, auth: { name: 'router', password: 'pw' } });
    await using page = connect({ endpoints: url, auth: { token: scoped } });
    await assert.rejects(caller.services.discover('payments*'), { code: 'PERMISSION_DENIED' });
    await assert.rejects(caller.services.discover('pay*ments'), { code: 'BAD_REQUEST' });
    const views = [
      await caller.services.discover('payments-*', { calls: true }),
      await page.services.discover('payments-*'),
    ];

    const flags = [`--endpoints=${url}`, '--user=router:pw', '--command-timeout=60s', 'service'];
    const watch = spawn(MUSTERCTL, [...flags, 'watch', 'payments-*']);
    t.after(() => watch.kill());
    const outputs = [collect(watch.stdout)];
    const closed = new AbortController();
    t.after(() => closed.abort());
    for (const accept of ['application/x-ndjson', 'text/event-stream']) {
      const init = { headers: { ...router, accept }, signal: closed.signal };
      const { body } = await fetch(`${url}/v1/watch?service=payments-*&snapshot=true`, init);
      outputs.push(collect(body as AsyncIterable<Uint8Array>));
    }
    await until(() => outputs.every(({ text }) => text.includes('payments-eu')));

    await register('payments.us/b');
    await register('payments-asia/a');
    for (const view of views)
      await until(() => assert.deepEqual(toNames(view.all), ['payments-asia/a', 'payments-eu/a']));
    await until(() => outputs.every(({ text }) => text.includes('payments-asia')));
    for (const { text } of outputs) assert.doesNotMatch(text, /payments\.us/);

    const listed = await promisify(execFile)(MUSTERCTL, [...flags, 'list', 'payments-*', '--zone=eu']);
    assert.deepEqual(listed.stdout.match(/^payments[\w.-]*/gm), ['payments-eu']);

    // A drain waits for a caller that follows the service by its prefix.
    const countSeen = async (service: string) =>
      (await read<ObserverList>(`/v1/services/${service}/observers`)).seen;
    await until(async () => assert.equal(await countSeen('payments-eu'), 1));
    assert.equal(await countSeen('payments'), 0);

    const shown = await caller.services.discover('payments-*');
    await applyAccess(store, { services: { router: { calls: ['payments-e*'] } } }, '--user=root:pw');
    await until(() => assert.deepEqual([shown.all, views[0]?.all], [[], []]));
  });
}

/** Gathers what a stream sends until it ends or is aborted. */
function collect(stream: AsyncIterable<Uint8Array>): { readonly text: string } {
  const output = { text: '' };
  const gather = async () => {
    for await (const chunk of stream) output.text += Buffer.from(chunk).toString();
  };
  gather().catch(() => {});
  return output;
}
