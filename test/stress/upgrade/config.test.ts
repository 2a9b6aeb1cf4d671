/** Configurations between this build and the SDK and the member of the release that had no layers and no rollouts. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { connect } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { z } from 'zod';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { makeMember, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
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
  await send(muster, configs.set({ name: 'orders' }, { text: '{ "rate": 2 }' }, { now: true }));
  await until(() => config.value.rate === 2);
});
