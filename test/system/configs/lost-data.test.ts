/** Readers of configurations meet a registry that has lost data, and users who may read little. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import type { Client } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { z } from 'zod';
import { getValue, READER, startReader } from '../../suites/sdk/reader-process.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { MUSTERCTL, MUSTERD } from '../../support/programs.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { addUser, enableAuth, PASSWORD } from '../../support/users.ts';
import { rig } from '../calls/outages/rig.ts';

const ctl = (...args: string[]) =>
  promisify(execFile)(MUSTERCTL, ['--dial-timeout=60s', '--command-timeout=60s', ...args]);

async function set(muster: Client, name: string, value: unknown, ns?: string) {
  const request = configs.set({ name, ns }, { text: JSON.stringify(value) }, { now: true, wait: '40s' });
  return (await send(muster, request)).body;
}

const listReaders = async (muster: Client, name: string) =>
  (await send(muster, configs.readers({ name }))).body.readers;

describe('a reader', { concurrency: 2 }, () => {
  test('keeps a rotated password through a restore, until an operator chooses', async (t) => {
    const { member, client } = await rig(t);
    const operator = client();
    const folder = temporaryDirectory('restore');
    const start = (id: string) =>
      startReader([member.clientUrl], ['db', id], { CACHE_FILE: join(folder, id) });
    await set(operator, 'db', { rate: 1, password: 'old' });
    const fleet = await Promise.all(['a', 'b'].map(start));
    t.after(() => Promise.all(fleet.map((child) => child.stop('SIGKILL'))));
    const backup = join(folder, 'backup.db');
    await ctl(`--endpoints=${member.clientUrl}`, 'snapshot', 'save', backup);
    const rotated = await set(operator, 'db', { rate: 1, password: 'new' });
    await until(() => readFileSync(join(folder, 'b'), 'utf8').includes('new'));

    await member.stop('SIGKILL');
    rmSync(member.dataDir, { recursive: true });
    const { name, dataDir, peerUrl } = member;
    const peers = [`--initial-cluster=${name}=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
    await ctl('snapshot', 'restore', backup, `--name=${name}`, `--data-dir=${dataDir}`, ...peers);
    await member.start();
    await fleet[1]?.stop('SIGKILL');
    fleet[1] = await start('b');

    await until(() => fleet.every(({ output }) => /config\/db is invalid .*restored/.test(output)));
    await until(
      async () => (await listReaders(operator, 'db')).filter(({ state }) => state === 'ahead').length === 2,
    );
    assert.deepEqual(
      fleet.map((child) => getValue(child)?.password),
      ['new', 'new'],
    );

    const chosen = await set(operator, 'db', { rate: 1, password: 'old' });
    await until(() => fleet.every((child) => getValue(child)?.password === 'old'));
    assert.ok(
      (chosen.layers[0]?.version ?? 0) > (rotated.layers[0]?.version ?? Infinity),
      'no number is used twice',
    );
  });

  test('opens a cache from before there were layers, and keeps its value through a wipe', async (t) => {
    const { member, client, warnings } = await rig(t);
    const cacheFile = join(temporaryDirectory('cache'), 'muster.json');
    const entry = { savedAt: 1, endpoints: [member.clientUrl], epoch: 'gone', revision: 7, text: '5' };
    writeFileSync(cacheFile, JSON.stringify({ format: 'muster-cache-1', views: [['config/rate', entry]] }));
    const follow = (namespace: string) =>
      client({ cacheFile, namespace }).config('rate', z.number().default(0));

    const kept = await follow('default');
    assert.match((await until(() => kept.invalid ?? false)).message, /wiped or restored/);
    await member.stop();
    const offline = await follow('prod');
    assert.deepEqual([kept.value, offline.value], [5, 5]);
    assert.match(warnings.join(), /the value saved at 1970/);

    await member.start();
    await set(client(), 'rate', 6);
    await until(() => [kept, offline].every(({ value, invalid }) => value === 6 && !invalid));
  });

  test('in a namespace needs only the default key, until a layer exists that it may not read', async (t) => {
    const { member, client, warnings } = await rig(t);
    await addUser(member.clientUrl, 'shop', PASSWORD, { 'config/shop': 'READ' });
    await enableAuth(member.clientUrl, PASSWORD);
    const root = client({ auth: { name: 'root', password: PASSWORD } });
    const shop = client({ auth: { name: 'shop', password: PASSWORD }, namespace: 'prod' });
    await set(root, 'shop', 1);
    const config = await shop.config('shop');
    await set(root, 'shop', 2);
    await until(() => config.value === 2);
    await assert.rejects(shop.config('other'), { code: 'PERMISSION_DENIED' });

    await send(
      root,
      configs.set({ name: 'shop', ns: 'prod' }, { text: '3' }, { now: true, force: true, wait: 0 }),
    );
    await until(() => warnings.some((line) => /config\/shop cannot be followed.*permission/i.test(line)));
    assert.equal(config.value, 2);
  });

  stressTest('under musterd run names the instance that was registered for it', async (t) => {
    const { member, client } = await rig(t);
    const operator = client();
    await set(operator, 'api', { rate: 1 });
    const args = [
      MUSTERD,
      'run',
      'api',
      '--id=one',
      '--namespace=prod',
      '--',
      process.execPath,
      READER,
      'api',
    ];
    const run = new Child(process.execPath, args, { env: { MUSTER_ENDPOINTS: member.clientUrl } });
    t.after(() => run.stop());
    await until(async () => {
      const readers = await listReaders(operator, 'api');
      assert.deepEqual(
        readers.map(({ ns, service, instance }) => [ns, service, instance]),
        [['prod', 'api', 'one']],
        run.output,
      );
    });
  });
});
