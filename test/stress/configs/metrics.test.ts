/** Trials of real programs under `musterd run`, whose only evidence is their Prometheus metrics. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { buildGoProgram, goProgram } from '../../support/go.ts';
import { buildSpringShop } from '../../support/java.ts';
import { installPythonExporters, pythonProgram } from '../../support/python.ts';
import { IS_STRESS, stressTest, stressTimeLimit } from '../../support/stress.ts';
import { BROKEN, HARMLESS, SupervisedShop } from '../../support/supervised-shop.ts';

const PYTHON = pythonProgram('python');
const INSTANCES = IS_STRESS ? 8 : 2;
const CALLS_PER_INSTANCE = 25;

const UVICORN = ['-m', 'uvicorn', '--port', '$PORT', '--log-level', 'critical', 'fastapi_shop:app'];

async function buildGoShop(...args: string[]): Promise<string[]> {
  await buildGoProgram('metered-shop');
  return [goProgram('metered-shop') as string, ...args];
}

async function installGunicorn(...args: string[]): Promise<string[]> {
  return [await installPythonExporters(), '-m', 'gunicorn', ...args];
}

type Scene = { readonly env?: NodeJS.ProcessEnv; readonly instances?: number };

async function startUnderLoad(t: TestContext, command: string[], { env, instances = INSTANCES }: Scene) {
  const shop = await SupervisedShop.create(t, env);
  await shop.run({ command, instances });
  await shop.call({ callsPerSecond: instances * CALLS_PER_INSTANCE });
  return shop;
}

/** Resolves with the check of its times, which comes last, because it fails on a busy machine. */
async function expectRollback(t: TestContext, shop: SupervisedShop): Promise<() => void> {
  const { status, output, rollout, takers, tookMs } = await shop.set(BROKEN);
  const { first = 0, last = 0 } = shop.failedAtMs;
  const verdictMs = Date.parse(rollout.changedAt) - first;
  t.diagnostic(
    `Rolled back after ${tookMs} ms, and ${verdictMs} ms after the first error: ${rollout.reason}`,
  );
  t.diagnostic(`Calls failed for ${last - first} ms.`);

  assert.deepEqual([status, rollout.state], [6, 'rolled-back'], output);
  assert.match(output, /got 500 in (\d+) of \1 calls/);
  assert.equal(takers, 1);
  assert.equal(shop.failing.size, 1);
  return () => {
    stressTimeLimit(tookMs, 10_000);
    // The clients keep their connections to the old instance open, which makes it drain for 30 s.
    stressTimeLimit(last - first, 15_000);
  };
}

async function expectPromotion(shop: SupervisedShop): Promise<void> {
  const { status, output } = await shop.set(HARMLESS);
  assert.equal(status, 0, output);
  assert.match(output, /with [1-9]\d+ calls and no errors/);
}

async function rollBack(t: TestContext, command: string[], scene: Scene = {}): Promise<void> {
  const checkTimes = await expectRollback(t, await startUnderLoad(t, command, scene));
  checkTimes();
}

/** A new process is colder than its peers, and that is no harm. */
async function rollBackAndPromote(t: TestContext, command: string[], scene: Scene = {}): Promise<void> {
  const shop = await startUnderLoad(t, command, scene);
  const checkTimes = await expectRollback(t, shop);
  await expectPromotion(shop);
  checkTimes();
}

test('FastAPI with prometheus-fastapi-instrumentator', { skip: !PYTHON }, (t) =>
  rollBack(t, [PYTHON as string, ...UVICORN]),
);

stressTest('Spring Boot with Actuator', async (t) => rollBackAndPromote(t, await buildSpringShop()));

stressTest('Go with promhttp', async (t) => rollBackAndPromote(t, await buildGoShop()));

stressTest('Go with OpenTelemetry', async (t) => rollBack(t, await buildGoShop('otel'), { instances: 2 }));

stressTest('FastAPI with starlette-exporter', async (t) => {
  const command = [await installPythonExporters(), ...UVICORN];
  await rollBack(t, command, { env: { EXPORTER: 'starlette' }, instances: 2 });
});

stressTest('Flask with OpenTelemetry', async (t) =>
  rollBack(t, await installGunicorn('flask_shop:app'), { env: { EXPORTER: 'otel' }, instances: 2 }),
);

stressTest('Flask with prometheus-flask-exporter, in three workers that share their counters', async (t) => {
  const ownFolder = ['sh', '-c', 'export PROMETHEUS_MULTIPROC_DIR="$(mktemp -d)" && exec "$@"', 'sh'];
  const command = [...ownFolder, ...(await installGunicorn('--workers=3', 'flask_shop:app'))];
  await rollBack(t, command, { env: { TMPDIR: temporaryDirectory('metrics') }, instances: 1 });
});

stressTest('Django with django-prometheus, in three workers that each have their own counters', async (t) =>
  rollBackAndPromote(t, await installGunicorn('--workers=3', 'django_shop:app'), { instances: 2 }),
);

stressTest('the scrapes and the health checks in a counter without paths try no value', async (t) => {
  const shop = await SupervisedShop.create(t);
  await shop.run({ command: await buildGoShop(), flags: ['--config=shop', '--health=/healthz'] });

  const { status, output } = await shop.set(HARMLESS);
  assert.equal(status, 0, output);
  assert.match(output, /no call has tried the value/);
});

stressTest(
  "promhttp's own counter is no evidence, so a busy program with only that holds the change",
  async (t) => {
    const shop = await startUnderLoad(t, await buildGoShop('bare'), { instances: 2 });

    const { status, output, takers } = await shop.set(BROKEN);
    assert.equal(status, 6, output);
    assert.match(output, /nothing counts the answers of shop/);
    assert.equal(takers, 0);
  },
);
