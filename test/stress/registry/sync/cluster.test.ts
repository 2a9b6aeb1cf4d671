import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { connect } from '@muster/sdk';
import { deregisterInstance, getSyncStatus, listEvents, send } from '@muster/sdk/admin';
import { servicesPrefix } from '@muster/services';
import { syncSuite } from '../../../suites/sync-suite.ts';
import { applyAccess } from '../../../support/access.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { post } from '../../../support/etcd-json.ts';
import { type MusterCluster, type MusterMember, startMuster } from '../../../support/muster.ts';
import { awaitOutput } from '../../../support/musterd-proxy.ts';
import { OTHER_HOST_ENV, toOtherHost } from '../../../support/other-host.ts';
import { IS_STRESS, stressTest } from '../../../support/stress.ts';
import { awaitIds, awaitState, declare, listIds, QUIET, runSync, startSync } from '../../../support/sync.ts';

const started: MusterCluster[] = [];
async function startBoth(...flags: string[]) {
  const clusters = await Promise.all([startMuster(1, { flags }), startMuster(1, { flags })]);
  started.push(...clusters);
  return {
    eu: clusters[0].endpoints,
    us: clusters[1].endpoints,
    members: clusters.flatMap((one) => one.members),
  };
}

const registries = await startBoth('--host-whitelist=*');
after(() => Promise.all(started.map((one) => one.close())));
syncSuite(() => registries);

describe('with registries of their own', { concurrency: true }, () => {
  stressTest(
    'a wiped source removes nothing until its instances have had time to return, and a wiped registry is filled again',
    async (t) => {
      const urls = await startBoth('--max-txn-ops=8');
      const [origin, local] = urls.members as [MusterMember, MusterMember];
      await using eu = connect({ endpoints: urls.eu, ...QUIET });
      await using us = connect({ endpoints: urls.us, ...QUIET });
      for (const id of 'abcde') await declare(eu, 'orders', id);
      const importer = startSync(urls.us, ['cluster', `--from=${urls.eu}`, '--name=eu']);
      t.after(() => importer.stop('SIGKILL'));
      await awaitState(us, 'synced');
      const wipe = async (member: MusterMember) => {
        await member.stop('SIGKILL');
        rmSync(member.dataDir, { recursive: true });
      };
      await wipe(origin);
      const { since, reason } = await awaitState(us, 'unreachable');
      assert.match(`${reason}`, /127\.0\.0\.1/);
      await origin.start();
      assert.equal((await awaitState(us, 'empty')).since, since);
      await declare(eu, 'orders', 'f');
      await awaitIds(
        us,
        'orders',
        [...'abcdef'].map((id) => `${id}@eu`),
      );
      await declare(eu, 'orders', 'a');
      await awaitIds(us, 'orders', ['a@eu', 'f@eu']);

      await wipe(local);
      await local.start();
      await awaitState(us, 'synced');
      assert.deepEqual(await listIds(us, 'orders'), ['a@eu', 'f@eu']);
    },
  );

  stressTest('a source with TLS takes a certificate, and each missing flag is named', async (t) => {
    const authority = new CertificateAuthority();
    const { cert, key } = authority.issue({ name: 'importer' });
    const flags = [
      `--cert-file=${cert}`,
      `--key-file=${key}`,
      `--trusted-ca-file=${authority.cert}`,
      '--client-cert-auth',
    ];
    const eu = await startMuster(1, { flags, clientScheme: 'https' });
    started.push(eu);
    const [from, trust] = [`--from=${eu.endpoints}`, `--from-cacert=${authority.cert}`];
    const cases = [
      [[from.replace('https', 'http')], /begin --from with https/],
      [[from], /--from-cacert/],
      [[from, trust], /--from-cert and --from-key/],
      [[from, trust, `--from-cert=${cert}`, `--from-key=${key}`], /is in sync/],
    ] as const;
    await Promise.all(
      cases.map(([args, expected], i) => {
        const importer = startSync(registries.us, ['cluster', '--namespace=tls', `--name=eu${i}`, ...args]);
        t.after(() => importer.stop('SIGKILL'));
        return awaitOutput(importer, expected);
      }),
    );
  });

  test('a full registry loses the instances that leave, also to a new importer, and then catches up', async (t) => {
    const full = await startMuster(1);
    started.push(full);
    await using eu = connect({ endpoints: registries.eu, namespace: 'full', ...QUIET });
    await using us = connect({ endpoints: full.endpoints, namespace: 'full', ...QUIET });
    const start = () => {
      const args = ['cluster', `--from=${registries.eu}`, '--name=eu', '--namespace=full'];
      const importer = startSync(full.endpoints, args);
      t.after(() => importer.stop('SIGKILL'));
      return importer;
    };
    const setAlarm = (action: string) =>
      post(`${full.endpoints}`, '/v3/maintenance/alarm', { action, memberID: '1', alarm: 'NOSPACE' });
    const expect = (ids: string) =>
      awaitIds(
        us,
        'orders',
        [...ids].map((id) => `${id}@eu`),
      );
    for (const id of 'abc') await declare(eu, 'orders', id);
    const first = start();
    await awaitState(us, 'synced');

    await setAlarm('ACTIVATE');
    await declare(eu, 'orders', 'd');
    await declare(eu, 'orders', 'c', { version: '2' });
    await declare(eu, 'orders', 'b', { status: 'draining' });
    await send(eu, deregisterInstance({ service: 'orders', id: 'a' }));
    await expect('c');
    await awaitState(us, 'stopped');
    await awaitOutput(first, /only removed.*alarm disarm/);
    await setAlarm('DEACTIVATE');
    await expect('bcd');
    await awaitState(us, 'synced');

    await first.stop();
    await setAlarm('ACTIVATE');
    await declare(eu, 'orders', 'e');
    await send(eu, deregisterInstance({ service: 'orders', id: 'c' }));
    start();
    await expect('bd');
    await setAlarm('DEACTIVATE');
    await expect('bde');
    await awaitState(us, 'synced');
  });

  test('each side has its own login, and a refusal removes nothing', async (t) => {
    const urls = await startBoth('--bcrypt-cost=4');
    const services = { orders: {}, reader: { calls: ['*'] }, importer: {} };
    for (const url of [...urls.eu, ...urls.us]) {
      for (const name of ['root', ...Object.keys(services)])
        await post(url, '/v3/auth/user/add', { name, password: name });
      await post(url, '/v3/auth/user/grant', { user: 'root', role: 'root' });
      await post(url, '/v3/auth/enable', {});
      await applyAccess(url, { services }, '--user=root:root');
    }
    const open = (endpoints: readonly string[], name: string) =>
      connect({ endpoints, auth: { name, password: name }, ...QUIET });
    await using eu = open(urls.eu, 'root');
    await using us = open(urls.us, 'root');
    for (const service of ['ledger', 'orders', 'orders-2']) await declare(eu, service, 'a');
    const file = join(temporaryDirectory('sync'), 'password');
    writeFileSync(file, 'wrong');
    const flags = [`--from=${urls.eu}`, '--name=eu', '--from-user=reader', `--from-password-file=${file}`];
    const importer = startSync(urls.us, ['cluster', ...flags], { MUSTER_USER: 'importer:importer' });
    t.after(() => importer.stop('SIGKILL'));
    await awaitOutput(importer, /`sync` in the access file/);
    const permit = (sync: unknown) =>
      applyAccess(`${urls.us}`, { services: { ...services, importer: { sync } } }, '--user=root:root');
    await assert.rejects(permit(true), /importer.sync: expected a list/);
    await permit(['orders']);
    assert.match(`${(await awaitState(us, 'refused')).reason}`, /password.*--from-user/);
    writeFileSync(file, 'reader');
    await awaitState(us, 'synced');
    for (const service of ['ledger', 'orders-2']) {
      await awaitOutput(importer, new RegExp(`${service} is skipped.* access file`));
      assert.deepEqual(await listIds(us, service), []);
    }
    if (IS_STRESS) {
      await permit(['orders', 'ledger']);
      await awaitIds(us, 'ledger', ['a@eu']);
    }
    await applyAccess(`${urls.eu}`, { services: { ...services, reader: {} } }, '--user=root:root');
    await awaitState(us, 'refused');
    assert.deepEqual(await listIds(us, 'orders'), ['a@eu']);

    await using orders = open(urls.us, 'orders');
    await assert.rejects(send(orders, getSyncStatus()), { code: 'PERMISSION_DENIED' });
    assert.deepEqual((await send(orders, listEvents({ type: ['sync'] }))).body.events, []);
  });

  test("another host's local addresses are imported only behind --via", async (t) => {
    await using eu = connect({ endpoints: registries.eu, namespace: 'far', ...QUIET });
    await using us = connect({ endpoints: registries.us, namespace: 'far', ...QUIET });
    const url = 'http://192.0.2.1:1';
    const hosts = ['127.0.0.1', '0x7f.1', '[::1]', '[::ffff:127.0.0.1]', 'A.localhost.', '0', '[::]'];
    const places = [
      ...hosts.map((host) => ({ url: `tcp://${host}:1` })),
      { url: 'unix:///run/orders.sock' },
      { url, address: '::1', port: 1 },
    ];
    for (const [i, place] of places.entries())
      await eu.kv.put(`${servicesPrefix('far', 'orders')}i${i}`, JSON.stringify(place));
    await declare(eu, 'orders', 'routed', { url });
    await declare(eu, 'payments', 'a');
    for (const flags of [['--name=eu'], ['--name=edge', `--via=${url}`, '--service=payments']]) {
      const args = ['cluster', `--from=${toOtherHost(registries.eu)}`, '--namespace=far', ...flags];
      const importer = startSync(registries.us, args, OTHER_HOST_ENV);
      t.after(() => importer.stop('SIGKILL'));
      await awaitOutput(importer, /is in sync/);
    }
    assert.deepEqual(await listIds(us, 'orders'), ['routed@eu']);
    assert.deepEqual(await listIds(us, 'payments'), ['a@edge']);
  });

  test('a mistake ends the command with what mends it', async () => {
    const mistakes = {
      'cluster --name=eu': /2: expected musterd sync cluster --from URL --name NAME/,
      'cluster --from=x --name=local': /2: name: expected .* not local/,
      'cluster --from=ftp://x --name=eu': /2: --from: expected http/,
      'cluster --from=x --name=eu --from-user=ann': /2: .*set MUSTER_FROM_PASSWORD/,
      [`cluster --from=${registries.us} --name=us`]: /1: .*--from names the local registry/s,
      kubernetes: /2: expected musterd sync kubernetes --kube-namespace/,
      'remove nowhere': /1: .* has no origin nowhere/,
    };
    for (const [line, said] of Object.entries(mistakes))
      assert.match(await runSync(registries.us, line.split(' ')), said);
  });
});
