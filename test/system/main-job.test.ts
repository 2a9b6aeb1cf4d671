/** `npm start` as a stranger meets it: a watch, deaths and departures. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Traffic } from '@muster/contract';
import type { Child } from '../support/child.ts';
import { planStart, spawnStart, waitUntilUp } from '../support/npm-start.ts';
import { stressTimeLimit } from '../support/stress.ts';
import { until } from '../support/until.ts';

type Instance = {
  readonly id: string;
  /** Seconds. */
  readonly ttl: number;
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

  test('a service that is told to stop is gone at once', async () => {
    const { instances } = await list('orders');
    const leaving = instances.find(({ id }) => id === 'orders-2');
    const started = performance.now();
    process.kill(Number(leaving?.metadata.pid), 'SIGTERM');
    await until(async () => (await list('orders')).instances.length === 1);
    stressTimeLimit(performance.now() - started, 5_000);
  });

  test('a service that is killed is gone at its ttl and a second at the latest', async (t) => {
    const [victim] = (await list('payments')).instances;
    assert.ok(victim);
    const ttlMs = victim.ttl * 1_000;
    const started = performance.now();
    process.kill(Number(victim.metadata.pid), 'SIGKILL');
    await until(async () => (await list('payments', 2)).instances.length === 0);
    const took = performance.now() - started;
    t.diagnostic(`gone after ${(took / 1000).toFixed(1)} s of a ttl of ${victim.ttl} s`);
    stressTimeLimit(took, ttlMs + 1_000);
  });
});
