/** A registry that is away or full leaves no reader with a value on trial. `test/tools/sim/configs` has many more orders of events. */
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import type { Instance } from '@muster/contract';
import { connect } from '@muster/sdk';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { createCommands, writeFiles } from '../../support/config-commands.ts';
import { checkTrialsAtQuota, FULL_BYTES, fill, readRollout, setRate } from '../../support/config-outages.ts';
import { type MusterCluster, type MusterMember, startMuster } from '../../support/muster.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

/** Prints its rate at the start and after each SIGHUP. */
const SERVER = `
const file = process.env.MUSTER_CONFIG_FILE;
const show = () => console.log('has', process.env.RATE ?? JSON.parse(require('node:fs').readFileSync(file)).rate);
process.on('SIGHUP', show);
require('node:http').createServer((_, response) => response.end()).listen(process.env.PORT, show);`;

async function start(t: TestContext, size: number, flags: string[] = []): Promise<MusterCluster> {
  const cluster = await startMuster(size, { flags });
  t.after(cluster.close);
  return cluster;
}

/** Returns a function that tells the rate of a program that uses the SDK. */
async function followWithSdk(t: TestContext, endpoints: readonly string[], cacheFile?: string) {
  const muster = connect({
    endpoints: [...endpoints],
    logger: { info() {}, warn() {} },
    ...(cacheFile && { cacheFile }),
  });
  t.after(() => muster.close());
  const config = await muster.config('shop');
  return () => (config.value as { rate: number }).rate;
}

/** Returns a function that tells the rate of a program under `musterd run`. */
async function followWithRun(t: TestContext, endpoints: readonly string[], name: string, flags: string[]) {
  const cwd = writeFiles({ 'server.cjs': SERVER });
  const env = { MUSTER_ENDPOINTS: `${endpoints}`, CACHE_DIRECTORY: temporaryDirectory('cache') };
  const args = [MUSTERD, 'run', name, ...flags, '--', process.execPath, 'server.cjs'];
  const child = new Child(process.execPath, args, { cwd, env });
  t.after(() => child.stop('SIGKILL'));

  const readRate = () => Number(child.output.match(/(?<=has )\d+/g)?.at(-1));
  await until(() => assert.equal(readRate(), 1, child.output));
  return readRate;
}

describe('a trial', { concurrency: true }, () => {
  test('ends for the SDK and for `run` when the registry dies, and goes on when that is back', async (t) => {
    const { endpoints, members } = await start(t, 1);
    const [member] = members as [MusterMember];
    const cacheFile = `${temporaryDirectory('cache')}/cache.json`;
    await setRate(member.clientUrl, 1);
    const readers = await Promise.all([
      followWithSdk(t, endpoints, cacheFile),
      followWithRun(t, endpoints, 'restarted', ['--config=shop']),
      followWithRun(t, endpoints, 'reloaded', ['--config=shop=shop.json', '--config-reload=SIGHUP']),
    ]);
    const awaitRates = (rate: number) =>
      until(() =>
        assert.deepEqual(
          readers.map((read) => read()),
          [rate, rate, rate],
        ),
      );

    await setRate(member.clientUrl, 2, '?every=1h');
    await until(async () => (await readRollout(member.clientUrl)).readers.taken === 3);
    await awaitRates(2);
    await member.stop('SIGKILL');
    const readLatecomer = await followWithSdk(t, endpoints, cacheFile);
    assert.equal(readLatecomer(), 1);
    await awaitRates(1);

    await member.start();
    await awaitRates(2);
    assert.equal((await readRollout(member.clientUrl)).state, 'trial');
  });

  test('ends while the registry is frozen, and that time does not count as tried', async (t) => {
    const { endpoints, members } = await start(t, 1);
    const [member] = members as [MusterMember];
    await setRate(member.clientUrl, 1);
    const readRate = await followWithSdk(t, endpoints);

    await setRate(member.clientUrl, 2, '?every=6s');
    await until(async () => (await readRollout(member.clientUrl)).readers.taken === 1);
    member.process?.kill('SIGSTOP');
    await until(() => readRate() === 1);

    member.process?.kill('SIGCONT');
    await until(() => readRate() === 2);
    assert.equal((await readRollout(member.clientUrl)).state, 'trial');
    await until(async () => assert.equal((await readRollout(member.clientUrl)).state, 'promoted'));
  });

  test('ends while the registry has no quorum', async (t) => {
    const cluster = await start(t, 3);
    const leader = cluster.members[await cluster.leader()] as MusterMember;
    await setRate(leader.clientUrl, 1);
    const readRate = await followWithSdk(t, [leader.clientUrl]);

    await setRate(leader.clientUrl, 2, '?every=1h');
    await until(() => readRate() === 2);
    for (const member of cluster.members) if (member !== leader) await member.stop('SIGKILL');
    await until(() => readRate() === 1);
  });

  test('ends for `run` during the alarm NOSPACE, and the instance stays registered', async (t) => {
    const { endpoints } = await start(t, 1, [`--quota-backend-bytes=${FULL_BYTES}`]);
    const [url = ''] = endpoints;
    await setRate(url, 1);
    const readRate = await followWithRun(t, endpoints, 'restarted', ['--config=shop']);
    await setRate(url, 2, '?every=1h');
    await until(async () => readRate() === 2 && (await readRollout(url)).readers.taken === 1);

    const listUrls = async () => {
      const response = await fetch(`${url}/v1/services/restarted/instances`);
      return ((await response.json()) as { instances: Instance[] }).instances.map((instance) => instance.url);
    };
    const before = await listUrls();
    await fill(url);
    await createCommands(endpoints).config('rollback', 'shop');
    assert.equal(readRate(), 1);
    assert.deepEqual(await listUrls(), before);
    assert.ok((await fetch(before[0] as string)).ok);
  });

  test('ends during the alarm NOSPACE, and stays ended after a restart', async (t) => {
    const { members } = await start(t, 1, [`--quota-backend-bytes=${FULL_BYTES}`]);
    const [member] = members as [MusterMember];
    await checkTrialsAtQuota(t, member.clientUrl, member.clientUrl, async (makeRoom) => {
      await member.stop('SIGKILL');
      await member.start();
      await makeRoom();
    });
  });
});
