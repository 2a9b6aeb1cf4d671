/** Trials of configurations in a store that fills up, for Muster's members and for a gateway in front of etcd. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { ConfigRollout } from '@muster/contract';
import { connect } from '@muster/sdk';
import { createCommands } from './config-commands.ts';
import { until } from './until.ts';

/** The quota that `checkTrialsAtQuota` expects. */
export const FULL_BYTES = 4_000_000;

const NAMES = ['by-hand', 'harmful', 'harmless'];

/** Resolves when the offer is decided. */
export async function setRate(url: string, rate: number, query = '', name = 'shop'): Promise<void> {
  const request = {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ rate }),
  };
  const response = await fetch(`${url}/v1/configs/${name}${query}`, request);
  assert.ok(response.ok, await response.text());
}

export async function readRollout(url: string, name = 'shop'): Promise<ConfigRollout> {
  const response = await fetch(`${url}/v1/configs/${name}/rollout`);
  assert.equal(response.status, 200);
  return (await response.json()) as ConfigRollout;
}

const readRate = (value: unknown): number => (value as { rate: number }).rate;

const post = (url: string, body: object) => fetch(url, { method: 'POST', body: JSON.stringify(body) });

/** Resolves when the alarm NOSPACE is raised. */
export async function fill(storeUrl: string): Promise<void> {
  const value = btoa('x'.repeat(100_000));
  let number = 0;
  await until(async () => {
    const response = await post(`${storeUrl}/v3/kv/put`, { key: btoa(`fill/${number++}`), value });
    return (await response.text()).includes('database space exceeded');
  });
}

async function makeRoom(storeUrl: string): Promise<void> {
  const ctl = createCommands([storeUrl]);
  const { stdout } = await ctl.run(['del', '--prefix', 'fill/', '-w', 'json']);
  await ctl.run(['compaction', `${JSON.parse(stdout).header.revision}`, '--physical']);
  await ctl.run(['defrag']);
  assert.equal((await ctl.run(['alarm', 'disarm'])).status, 0);
}

/** Three changes meet the alarm: an operator ends one, a reader objects to one, and one cannot go on. `failOver` replaces the server, and ends the alarm. */
export async function checkTrialsAtQuota(
  t: TestContext,
  url: string,
  storeUrl: string,
  failOver: (makeRoom: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const ctl = createCommands([url]);
  for (const name of NAMES) await setRate(url, 1, '', name);
  const muster = connect({ endpoints: [url], logger: { info() {}, warn() {} } });
  t.after(() => muster.close());
  const filled = Promise.withResolvers<void>();
  let isChecking = false;
  const checkSlowly = async (value: unknown) => {
    if (readRate(value) !== 2) return { value };
    isChecking = true;
    await filled.promise;
    return { value };
  };
  const configs = await Promise.all([
    muster.config('by-hand'),
    muster.config('harmful'),
    muster.config('harmless', { '~standard': { validate: checkSlowly } }),
  ]);
  const listRates = () => configs.map(({ value }) => readRate(value));

  await setRate(url, 2, '?every=1h', 'by-hand');
  await setRate(url, 2, '?every=1h', 'harmful');
  const waiting = ctl.start('set', 'harmless', '{"rate":2}');
  t.after(() => waiting.stop('SIGKILL'));
  await until(() => isChecking);
  await until(() => assert.deepEqual(listRates(), [2, 2, 1]));
  await fill(storeUrl);
  filled.resolve();

  await ctl.config('rollback', 'by-hand');
  assert.equal(listRates()[0], 1);
  const refuse = (value: unknown) =>
    readRate(value) === 2 ? { issues: [{ message: 'too high' }] } : { value };
  await muster.config('harmful', { '~standard': { validate: refuse } });
  await until(() => assert.equal(waiting.process.exitCode, 6, waiting.output));
  await until(() => assert.match(waiting.output, /alarm NOSPACE/));
  await until(() => assert.deepEqual(listRates(), [1, 1, 1]));

  await failOver(() => makeRoom(storeUrl));
  for (const name of NAMES)
    await until(async () => {
      assert.equal((await readRollout(url, name)).state, 'rolled-back');
      assert.match(await (await fetch(`${url}/v1/configs/${name}/versions`)).text(), /rolled-back/);
    });
  await setRate(url, 3, '?now=true', 'by-hand');
  await until(() => assert.deepEqual(listRates(), [3, 1, 1]));
}
