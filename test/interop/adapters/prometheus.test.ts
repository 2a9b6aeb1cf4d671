/** Debian's Prometheus with the configuration of its guide, without TLS. It applies new targets only every 5 s, so the cases run side by side. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { World } from './world.ts';

const GUIDE = readFileSync(new URL('../../../docs/guide/prometheus.md', import.meta.url), 'utf8');
const blockOf = (language: string) => GUIDE.split(`\`\`\`${language}\n`)[1]?.split('```')[0] as string;
const BASIC_AUTH = /`(basic_auth: .*?)`/.exec(GUIDE)?.[1] as string;
const run = (args: readonly string[], cwd?: string) => promisify(execFile)(process.execPath, args, { cwd });
const etcd = goProgram('etcd-3.7.5');

type Sample = { readonly metric: Record<string, string>; readonly value: [number, string] };
type Target = { readonly scrapePool: string; readonly labels: { readonly instance: string } };

/** It asks the first of `servers` for targets, and scrapes all of them. */
async function startPrometheus(t: TestContext, servers: readonly string[], password?: string) {
  const cwd = temporaryDirectory('prometheus');
  await run([MUSTERD, 'init', 'alerts'], cwd);
  const config = blockOf('yaml')
    .replaceAll('15s', '500ms')
    .replace('https://10.0.0.11:2379', servers[0] as string)
    .replace('    scheme: https\n', '')
    .replace(/tls_config: .*(\n.*_file: .*)*/g, password ? BASIC_AUTH : '')
    .replace(/\[10\.0\.0\.11.*\]/, JSON.stringify(servers.map((url) => new URL(url).host)));
  writeFileSync(join(cwd, 'prometheus.yml'), config);
  writeFileSync(join(cwd, 'muster-password'), `${password}\n`);
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [
    '--config.file=prometheus.yml',
    '--storage.tsdb.path=data',
    `--web.listen-address=${address}`,
  ];
  const child = new Child(debianProgram('prometheus') as string, flags, { cwd });
  t.after(() => child.stop('SIGKILL'));
  const ask = async <T>(path: string) =>
    ((await (await fetch(`http://${address}/api/v1/${path}`)).json()) as { data: T }).data;
  await child.ready(() => ask('targets'), 60_000);
  return {
    async sees() {
      const { activeTargets } = await ask<{ activeTargets: Target[] }>('targets');
      return activeTargets
        .filter(({ scrapePool }) => scrapePool === 'services')
        .map(({ labels }) => labels.instance);
    },
    /** Waits until the query has exactly these values. */
    until: (query: string, ...expected: number[]) =>
      until(async () => {
        const { result } = await ask<{ result: Sample[] }>(`query?query=${encodeURIComponent(query)}`);
        assert.deepEqual({ [query]: result.map(({ value }) => Number(value[1])) }, { [query]: expected });
      }),
  };
}

/** Registers an instance and an odd one at `url`, and turns users on at `store`. */
async function scrapeWithUsers(t: TestContext, store: string, url: string) {
  const server = createServer((request, response) =>
    response.end(request.url === '/stats' ? 'sold 7\n' : ''),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const metadata = { metrics_path: '/stats', 'odd.name-ä': '"\n', job: 'other' };
  const { port } = server.address() as AddressInfo;
  for (const [id, instance] of Object.entries({
    a: { address: '127.0.0.1', port, version: '2.1.0', metadata },
    b: { url: 'redis://no-port.invalid' },
  })) {
    const init = { method: 'PUT', headers: { 'content-type': 'application/json' } };
    const body = JSON.stringify({ ...instance, ttl: 600 });
    assert.equal((await fetch(`${url}/v1/services/orders/instances/${id}`, { ...init, body })).status, 201);
  }
  for (const line of [
    'user add prometheus',
    'role add prometheus',
    'role grant-permission prometheus read /muster/ --prefix',
    'user grant-role prometheus prometheus',
    'user add root',
    'user grant-role root root',
    'auth enable',
  ]) {
    const password = line.includes('user add') ? ['--new-user-password=se:cret'] : [];
    await run([MUSTERD, 'ctl', `--endpoints=${store}`, ...line.split(' '), ...password]);
  }
  const prometheus = await startPrometheus(t, [url], 'se:cret');
  await prometheus.until('sold{job="orders",version="2.1.0"}', 7);
  await prometheus.until('job_ns_service:muster_service_healthy_instances:max{service="orders"}', 2);
  assert.equal((await fetch(`${url}/v1/sd/prometheus`)).status, 401);
  assert.doesNotMatch(await (await fetch(`${url}/metrics`)).text(), /orders/);
  return prometheus;
}

describe('Prometheus', { concurrency: true, skip: skipWithout('prometheus') }, () => {
  test('follows a service, and has one alert when the service has died, but none after a drain', async (t) => {
    await using world = await World.start({ flags: () => [] });
    const prometheus = await startPrometheus(t, world.cluster.endpoints);
    await world.follow([{ name: 'Prometheus', sees: prometheus.sees, keepsDraining: true }]);
    await prometheus.until('muster_catalog_complete', 1, 1, 1);
    await prometheus.until('job_ns_service:muster_service_healthy_instances:max', 0);
    await prometheus.until('job_ns_service:muster_service_drained:min', 1);
    // This cluster has never saved a backup.
    await prometheus.until('ALERTS{alertname="MusterBackupIsOld"}', 1);
    await prometheus.until('count(ALERTS)', 1);
    const doomed = await world.add('doomed', { ttl: '2s' });
    await prometheus.until('job_ns_service:muster_service_drained:min', 0);
    doomed.die();
    await prometheus.until('ALERTS{alertname="MusterServiceHasNoHealthyInstance",service="orders"}', 1);
    await prometheus.until('count(ALERTS)', 2);
  });

  test('scrapes instances and counts with a password', async (t) => {
    const muster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
    t.after(() => muster.close());
    const url = muster.endpoints[0] as string;
    await (await scrapeWithUsers(t, url, url)).until('muster_catalog_complete', 1);
  });

  stressTest(
    'does so through a gateway in front of etcd, and keeps its targets when etcd is gone',
    {
      skip: !etcd,
    },
    async (t) => {
      const store = await startEtcd(etcd as string, ['--bcrypt-cost=4']);
      const gateway = makeGateway((await freePorts(1))[0] as number, [store.url]);
      t.after(() => Promise.all([gateway.stop('SIGKILL'), store.stop()]));
      await gateway.start();
      const prometheus = await scrapeWithUsers(t, store.url, gateway.url);
      await store.stop();
      await prometheus.until('muster_catalog_current', 0);
      await prometheus.until('muster_service_healthy_instances', 2);
      await prometheus.until('ALERTS{alertname="MusterServiceHasNoHealthyInstance"}');
      const headers = { authorization: `Basic ${btoa('prometheus:se:cret')}` };
      const ask = (query: string) => fetch(`${gateway.url}/v1/sd/prometheus${query}`, { headers });
      assert.equal(((await (await ask('')).json()) as unknown[]).length, 1);
      assert.equal((await ask('?ns=unknown')).status, 503);
      assert.equal((await prometheus.sees()).length, 1);
    },
  );
});
