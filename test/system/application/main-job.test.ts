/** `npm start` as a stranger meets it: a watch, calls and deaths. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Traffic } from '@muster/contract';
import type { Child } from '../../support/child.ts';
import { planStart, spawnStart, waitUntilUp } from '../../support/npm-start.ts';
import { stressTimeLimit } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

type Instance = {
  readonly id: string;
  /** The sample services tell their process ids. */
  readonly metadata: { readonly pid: string };
};
type Listing = { readonly instances: readonly Instance[] };

describe('the main job', () => {
  let child: Child;
  let endpoints: readonly string[];
  before(async () => {
    const plan = await planStart();
    endpoints = plan.endpoints;
    child = spawnStart(plan);
    await waitUntilUp(child);
  });
  after(() => child?.stop('SIGINT'));

  const list = async (name: string, endpoint = 0): Promise<Listing> => {
    const response = await fetch(`${endpoints[endpoint]}/v1/services/${name}/instances`);
    return (await response.json()) as Listing;
  };

  test('a watch over plain HTTP streams changes as they happen', async () => {
    const stop = new AbortController();
    const response = await fetch(`${endpoints[0]}/v1/watch?prefix=streamed`, { signal: stop.signal });
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    await fetch(`${endpoints[1]}/v1/kv/streamed`, { method: 'PUT', body: 'one' });
    let text = '';
    while (!text.includes('"streamed"')) text += (await reader.read()).value;
    stop.abort();
    assert.match(text, /"one"/);
  });

  test('the samples call each other, and only one version fails', () =>
    until(async () => {
      const response = await fetch(`${endpoints[0]}/v1/traffic?by=version`);
      const { rows } = (await response.json()) as Traffic;
      assert.deepEqual(rows.map(({ service, version, errors }) => [service, version, errors > 0]).sort(), [
        ['orders', '1.0.0', false],
        ['orders', '1.1.0', true],
        ['payments', '1.0.0', false],
      ]);
    }));

  for (const [signal, name, id] of [
    ['SIGTERM', 'orders', 'orders-2'],
    ['SIGKILL', 'payments', 'payments-1'],
  ] as const)
    test(`a service that gets ${signal} is started again`, async () => {
      const findPid = async () =>
        (await list(name, 2)).instances.find((found) => found.id === id)?.metadata.pid;
      const [pid, started] = [await findPid(), performance.now()];
      process.kill(Number(pid), signal);
      await until(async () => ![pid, undefined].includes(await findPid()));
      stressTimeLimit(performance.now() - started, 8_000);
    });
});
