/** Configurations during an upgrade from the last release. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { runDoctor, runRemedy } from '../../../support/doctor.ts';
import { putKey } from '../../../support/etcd-json.ts';
import { makeMember } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';
import { callRest } from '../../../support/reports.ts';
import { until } from '../../../support/until.ts';
import { installRelease } from './releases.ts';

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
