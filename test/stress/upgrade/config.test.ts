/** Configurations between this build and the SDKs and members of earlier releases. 4a030255 had no layers and no rollouts. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { connect } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { z } from 'zod';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { runDoctor, runRemedy } from '../../support/doctor.ts';
import { putKey } from '../../support/etcd-json.ts';
import { makeMember, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { callRest } from '../../support/reports.ts';
import { until } from '../../support/until.ts';
import { installRelease, type Release } from './releases.ts';

const SCHEMA = z.object({ rate: z.number() });
const SILENT = { info() {}, warn() {} };

let release: Release;
let connectEarlier: typeof connect;
before(async () => {
  release = await installRelease('4a030255');
  connectEarlier = (await import(release.sdk)).connect;
});

test('a program with the earlier SDK reads its configuration, and takes only what is promoted', async (t) => {
  const { endpoints, close } = await startMuster(1);
  t.after(close);
  await using muster = connect({ endpoints });
  await using earlier = connectEarlier({ endpoints, logger: SILENT });
  const layer = { name: 'orders' };
  const set = (text: string, options = {}) =>
    send(muster, configs.set(layer, { text, format: 'yaml' }, options));
  await set('rate: 1');
  const reader = await muster.config('orders', SCHEMA);
  const config = await earlier.config('orders', SCHEMA);
  const rates = [config.value.rate];
  config.on('change', ({ value }) => rates.push(value.rate));
  config.on('invalid', () => rates.push(Number.NaN));

  await assert.rejects(set('rate: fast'), { code: 'CONFIG_REFUSED' });
  for (const [rate, end] of [
    [2, 'rolled-back'],
    [3, 'promoted'],
  ] as const) {
    await set(`rate: ${rate}`, { every: '1h', wait: 0 });
    await until(() => reader.value.rate === rate);
    await send(muster, configs.endRollout(layer, end));
  }
  await until(() => config.value.rate === 3);
  assert.deepEqual(rates, [1, 3]);
});

test('at an earlier member, this SDK uses the cache of the earlier one, or says what to upgrade', async (t) => {
  const [clientUrl = '', peerUrl = ''] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const folder = temporaryDirectory('earlier');
  const plan = {
    name: 'm',
    clientUrl,
    peerUrl,
    dataDir: join(folder, 'data'),
    initialCluster: `m=${peerUrl}`,
  };
  const member = makeMember({ ...plan, flags: [], env: {}, server: release.musterd, command: ['server'] });
  t.after(() => member.stop('SIGKILL'));
  await member.start();
  const options = { endpoints: clientUrl, cacheFile: join(folder, 'cache.json'), namespace: 'prod' };
  const earlier = connectEarlier(options);
  await earlier.kv.put('config/orders', '{ "rate": 1 }');
  await earlier.config('orders', SCHEMA);
  await earlier.close();

  const warnings: string[] = [];
  await using muster = connect({
    ...options,
    logger: { info() {}, warn: (line) => void warnings.push(line) },
  });
  await assert.rejects(muster.config('other'), { code: 'NOT_CAPABLE', message: /upgrade the registry/ });
  const config = await muster.config('orders', SCHEMA);
  assert.equal(config.value.rate, 1);
  await until(() => /upgrade the registry/.test(warnings.join()));

  await member.stop();
  const upgraded = makeMember({ ...plan, flags: [], env: {} });
  t.after(() => upgraded.stop('SIGKILL'));
  await upgraded.start();
  await until(() => /plain key.*config set orders/.test(warnings.join()));
  await send(
    muster,
    configs.set({ name: 'orders', ns: 'default' }, { text: '{ "rate": 2 }' }, { now: true }),
  );
  await until(() => config.value.rate === 2);
});

test('doctor names what 28890b87 has only adopted, and its remedy carries a name through a rolling upgrade', async (t) => {
  const { musterd } = await installRelease('28890b87');
  const urls = (await freePorts(6)).map((port) => `http://127.0.0.1:${port}`);
  const folder = temporaryDirectory('adopted');
  const plans = [0, 1, 2].map((at) => ({
    name: `m${at}`,
    clientUrl: urls[at] as string,
    peerUrl: urls[at + 3] as string,
    dataDir: join(folder, `m${at}`),
    initialCluster: [0, 1, 2].map((other) => `m${other}=${urls[other + 3]}`).join(),
    flags: [],
    env: {},
  }));
  const members = plans.map((plan) => makeMember({ ...plan, server: musterd, command: ['server'] }));
  t.after(() => Promise.all(members.map((member) => member.stop('SIGKILL'))));
  await Promise.all(members.map((member) => member.start()));
  const upgrade = async (at: number) => {
    await members[at]?.stop();
    members[at] = makeMember(plans[at] as (typeof plans)[number]);
    await members[at].start();
  };
  const [first, , last] = urls as [string, string, string];
  const read = async (url: string, name: string) => (await fetch(`${url}/v1/configs/${name}`)).text();
  const env = { MUSTER_ENDPOINTS: first };
  const findAdopted = async () =>
    (await runDoctor(env, '--development')).findings.find(({ check }) => check === 'configs');

  await callRest(`${first}/v1/configs/orders`, undefined, 'PUT', { rate: 1 });
  for (const name of ['flags', 'other']) await putKey(first, `config/${name}`, '{"on":true}');
  const finding = await findAdopted();
  assert.match(finding?.problem ?? '', /written directly.*: flags, other\.$/);
  await runRemedy(finding?.remedy ?? '', env);
  assert.match((await findAdopted())?.problem ?? '', /: other\.$/);

  await upgrade(0);
  await assert.rejects(putKey(first, 'config/orders', '{"rate":2}'), /only its copy/);
  await putKey(last, 'config/orders', '{"rate":3}');
  await until(async () => (await read(first, 'orders')) === '{"rate":3}');
  await putKey(first, 'config/other', '{"on":false}');
  await until(async () => (await read(last, 'other')) === '{"on":false}');

  for (const at of [1, 2]) await upgrade(at);
  assert.deepEqual([await read(last, 'orders'), await read(last, 'flags')], ['{"rate":3}', '{"on":true}\n']);
  assert.match(await read(last, 'other'), /plain key/);
  assert.equal(await findAdopted(), undefined);
});
