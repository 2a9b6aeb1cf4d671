/** What a trial under `musterd run` and `up` rests on, when only plain HTTP clients call. `test/stress/configs/metrics.test.ts` has real exporters. */
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { writeFiles } from '../../support/config-commands.ts';
import { stressTest } from '../../support/stress.ts';
import { BROKEN, HARMLESS, SupervisedShop } from '../../support/supervised-shop.ts';
import { until } from '../../support/until.ts';

/** Takes its mode from a variable, from a file that it reads again at SIGHUP, or from the SDK. With METRICS, it has a counter at that path. */
const PROGRAM = `
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
const { MUSTER_CONFIG_FILE, METRICS, PORT, SDK, SHOP_MODE } = process.env;
const read = () => (MUSTER_CONFIG_FILE ? JSON.parse(readFileSync(MUSTER_CONFIG_FILE, 'utf8')).shop.mode : SHOP_MODE);
let mode = read();
process.on('SIGHUP', () => (mode = read()));
const live = SDK && (await (await (await import(SDK)).connect()).config('shop'));

const counts = {};
const format = ([labels, count]) => 'http_requests_total{' + labels + '} ' + count + '\\n';
createServer(({ url }, response) => {
  if (mode === 'hangs' && url.startsWith('/items/')) return;
  const isBroken = (live ? live.value.shop.mode : mode) === 'broken';
  const status = url === METRICS || url === '/alive' ? 200 : !url.startsWith('/items/') ? 404 : isBroken ? 500 : 200;
  response.writeHead(status).end(url === METRICS ? Object.entries(counts).map(format).join('') : '{}');
  const labels = 'method="GET",path="' + url + '",code="' + status + '"';
  counts[labels] = (counts[labels] ?? 0) + 1;
}).listen(PORT);`;
const command = [process.execPath, 'shop.mjs'];

async function createShop(t: TestContext, env: NodeJS.ProcessEnv = {}): Promise<SupervisedShop> {
  const shop = await SupervisedShop.create(t, env);
  writeFiles({ 'shop.mjs': PROGRAM }, shop.project.cwd);
  return shop;
}

async function expectHold(shop: SupervisedShop): Promise<void> {
  const { status, output, rollout, takers } = await shop.set(BROKEN);
  assert.deepEqual([status, rollout.state], [6, 'refused'], output);
  assert.match(output, /metrics.*`trial: health`.*--trial health.*--now/s);
  assert.equal(takers, 0);
}

async function expectUntriedPromotion(shop: SupervisedShop, value = HARMLESS): Promise<void> {
  const { status, output } = await shop.set(value, '--every=2s');
  assert.equal(status, 0, output);
  assert.match(output, /no call has tried the value/);
}

async function expectRollback(shop: SupervisedShop): Promise<void> {
  const { status, output, rollout } = await shop.set(BROKEN);
  assert.deepEqual([status, rollout.state], [6, 'rolled-back'], output);
  assert.match(output, /got 500/);
}

async function holdWhileBusy(t: TestContext): Promise<void> {
  const shop = await createShop(t);
  const check = 'http=/alive,interval=1s';
  await shop.run({ command, flags: ['--config=shop', `--check=${check}`, '--linger=0'] });

  const stop = await shop.call({ callsPerSecond: 50 });
  await expectHold(shop);
  assert.equal((await shop.set(HARMLESS, '--now')).status, 0);

  // The connections stay open, and the health checks go on.
  stop();
  await expectUntriedPromotion(shop, '{"shop":{"mode":"quiet"}}');
}

async function judgeByHealth(t: TestContext): Promise<void> {
  const shop = await createShop(t);
  await shop.run({ command, flags: ['--config=shop', '--trial=health', '--linger=0', '--finish=0'] });
  await shop.call({ callsPerSecond: 50 });
  await expectUntriedPromotion(shop);
}

async function reloadInPlace(t: TestContext): Promise<void> {
  const shop = await createShop(t, { METRICS: '/stats' });
  const configs = [{ source: 'shop', target: 'shop.json', reload: 'SIGHUP' }];
  shop.project.write({ shop: { command, configs, health: '/alive', metadata: { metrics_path: '/stats' } } });
  await shop.project.up();
  await shop.awaitInstances(1);

  const stop = await shop.call({ callsPerSecond: 50 });
  await expectRollback(shop);

  stop();
  await shop.call({ callsPerSecond: 20, path: '/alive' });
  await expectUntriedPromotion(shop);
}

describe('the evidence of a supervised program', { concurrency: true }, () => {
  it('without metrics, it holds a change while it is busy, but not --now, and not when idle', holdWhileBusy);
  it('with --trial health, it holds nothing', judgeByHealth);
  it('a lone one that reloads is compared with its past, and health checks try no value', reloadInPlace);
});

for (const keepsAlive of [true, false]) {
  const connections = keepsAlive ? 'one connection' : 'a connection each';
  stressTest(`one call a second on ${connections} holds a change`, async (t) => {
    const shop = await createShop(t);
    await shop.run({ command });
    await shop.call({ callsPerSecond: 1, keepsAlive });
    // A command is quicker than the second call, and the first one comes amid the supervisor's own requests.
    await until(() => shop.answers >= 3);
    await expectHold(shop);
  });
}

stressTest('a health check of a load balancer every two seconds holds nothing', async (t) => {
  const shop = await createShop(t);
  await shop.run({ command });
  await shop.call({ callsPerSecond: 0.5, keepsAlive: false, path: '/alive' });
  assert.equal((await shop.set(HARMLESS)).status, 0);
});

stressTest('calls that begin during the trial hold the change too', async (t) => {
  const shop = await createShop(t);
  await shop.run({ command });
  const setting = shop.set(BROKEN);
  await shop.awaitInstances(2);
  await shop.call({ callsPerSecond: 50 });

  const { status, output, rollout } = await setting;
  assert.deepEqual([status, rollout.state], [6, 'rolled-back'], output);
  assert.match(output, /nothing counts the answers of shop/);
});

stressTest('with `trial: health` in muster.yaml, a busy program holds nothing', async (t) => {
  const shop = await createShop(t);
  shop.project.write({ shop: { command, configs: 'shop', trial: 'health' } });
  await shop.project.up();
  await shop.awaitInstances(1);
  await shop.call({ callsPerSecond: 50 });
  await expectUntriedPromotion(shop);
});

stressTest('a lone program with a fixed port is compared with the past of its predecessor', async (t) => {
  const shop = await createShop(t, { METRICS: '/metrics' });
  await shop.run({ command, hasFixedPorts: true });
  await shop.call({ callsPerSecond: 50, keepsAlive: false });
  await expectRollback(shop);
});

stressTest('a value with which every call hangs is rolled back, although no counter shows it', async (t) => {
  const shop = await createShop(t, { METRICS: '/metrics' });
  await shop.run({
    command,
    flags: ['--config=shop', '--linger=0', '--finish=1'],
    hasFixedPorts: true,
  });
  await shop.call({ callsPerSecond: 6, keepsAlive: false });

  const { status, output } = await shop.set('{"shop":{"mode":"hangs"}}');
  assert.equal(status, 6, output);
  assert.match(output, /has answered no call with the new value/);
});

stressTest('a program that reads its configuration with the SDK is judged by its metrics', async (t) => {
  const shop = await createShop(t, { METRICS: '/metrics', SDK: import.meta.resolve('@muster/sdk') });
  await shop.run({ command, flags: [], instances: 2 });
  await shop.call({ callsPerSecond: 50 });
  await expectRollback(shop);
  assert.equal(shop.failing.size, 1);
});

stressTest(
  'a busy program that reads its configuration with the SDK, and has no metrics, holds a change',
  async (t) => {
    const shop = await createShop(t, { SDK: import.meta.resolve('@muster/sdk') });
    await shop.run({ command, flags: [], instances: 2 });
    await shop.call({ callsPerSecond: 50 });

    const { status, output } = await shop.set(BROKEN);
    assert.equal(status, 6, output);
    assert.match(output, /nothing counts the answers of shop/);
    assert.equal(shop.failing.size, 1);
  },
);
