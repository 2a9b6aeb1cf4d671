/** Services that only plain HTTP clients call, as through a load balancer. Nobody but the instances themselves can tell of harm. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Traffic } from '@muster/contract';
import { Child } from '../../support/child.ts';
import { createCommands, listPageSizes } from '../../support/config-commands.ts';
import type { Framework } from '../../support/framework-server.ts';
import { startMuster } from '../../support/muster.ts';
import { stressTest, stressTimeLimit } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

const INSTANCE = fileURLToPath(new URL('./own-answers.child.ts', import.meta.url));
/** On a busy machine the clients leave calls out, and do not pile them up. */
const IN_FLIGHT_MAX = 40;

type Scene = { readonly framework: Framework; readonly count: number; readonly perSecond: number };

/** Calls the ports in turn until the test ends. */
function callInTurn(t: TestContext, ports: readonly string[], perSecond: number): void {
  const startMs = performance.now();
  let [due, inFlight] = [0, 0];
  const call = async () => {
    inFlight++;
    await fetch(`http://127.0.0.1:${ports[due % ports.length]}/orders/${due}`)
      .then((response) => response.text())
      .catch(() => {});
    inFlight--;
  };
  const timer = setInterval(() => {
    for (; due < ((performance.now() - startMs) * perSecond) / 1000; due++)
      if (inFlight < IN_FLIGHT_MAX) void call();
  }, 10);
  t.after(() => clearInterval(timer));
}

async function expectRollback(t: TestContext, { framework, count, perSecond }: Scene): Promise<void> {
  const muster = await startMuster(1);
  t.after(() => muster.close());
  const ctl = createCommands(muster.endpoints);
  await ctl.config('set', 'shop', '{"pageSize":10}');

  const env = { MUSTER_ENDPOINTS: `${muster.endpoints}` };
  const children = Array.from(
    { length: count },
    () => new Child(process.execPath, [INSTANCE, framework], { env }),
  );
  t.after(() => Promise.all(children.map((child) => child.stop('SIGKILL'))));
  const ports = await Promise.all(
    children.map((child) => until(() => /^port (\d+)$/m.exec(child.output)?.[1] ?? false)),
  );
  callInTurn(t, ports, perSecond);
  await until(async () => {
    const response = await fetch(`${muster.endpoints[0]}/v1/services/shop/traffic?by=instance`);
    return ((await response.json()) as Traffic).rows.length === count;
  });

  const reason = await ctl.fail(6, ['set', 'shop', '{"pageSize":-1}']);
  assert.match(reason, /GET \/orders\/\{id\}.* 500/);

  const [tried, ...others] = children.filter((child) => listPageSizes(child).includes(-1));
  assert.ok(tried && others.length === 0, 'exactly one instance has had the value');
  await until(() => assert.deepEqual(listPageSizes(tried), [10, -1, 10]));
  const readTimes = () => [...tried.output.matchAll(/^at (\d+)$/gm)].map(([, ms]) => Number(ms));
  const [takenMs = 0, returnedMs = 0] = await until(() => readTimes().length === 2 && readTimes());
  t.diagnostic(`the instance had the value for ${returnedMs - takenMs} ms`);
  stressTimeLimit(returnedMs - takenMs, 3000);
}

for (const framework of ['Express', 'Fastify', 'Hono'] as const)
  (framework === 'Express' ? test : stressTest)(
    `a value that fails every call under ${framework} reaches one of eight instances, and is rolled back`,
    (t) => expectRollback(t, { framework, count: 8, perSecond: 200 }),
  );

test('so is one that fails the few calls of two instances', (t) =>
  expectRollback(t, { framework: 'node:http', count: 2, perSecond: 40 }));
