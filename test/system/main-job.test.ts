/** `npm start` as a stranger meets it: the tour of the README, deaths and departures. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Child } from '../support/child.ts';
import { debianProgram, skipWithout } from '../support/debian.ts';
import { planStart, spawnStart, waitUntilUp } from '../support/npm-start.ts';
import { stressTimeLimit } from '../support/stress.ts';
import { until } from '../support/until.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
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

  test('the tour of the README runs as it stands', { skip: skipWithout('curl', 'jq') }, () => {
    const hasEtcdctl = debianProgram('etcdctl') !== undefined;
    const sections = readFileSync(join(root, 'README.md'), 'utf8').split(/^## /m);
    const section = sections.find((text) => text.startsWith('A tour with curl\n')) ?? '';
    const tour = [...section.matchAll(/^```console\n([\s\S]*?)^```/gm)].map((match) => match[1]).join('');
    const steps = tour
      .split(/^\$ /m)
      .slice(1)
      .map((step) => {
        const [command = '', ...expected] = step.trimEnd().split('\n');
        return { command, expected: expected.join('\n') };
      })
      .filter(({ command }) => hasEtcdctl || !/\betcdctl /.test(command));
    assert.ok(steps.length >= 8, `${steps.length} steps`);
    for (const { command, expected } of steps) {
      const here = command.replace(/127\.0\.0\.1:(2379|2381|2383)/g, (_, port: string) => {
        const at = ['2379', '2381', '2383'].indexOf(port);
        return new URL(endpoints[at] as string).host;
      });
      const ran = spawnSync('bash', ['-c', here], { cwd: root, encoding: 'utf8', timeout: 20_000 });
      assert.equal(ran.stdout.trimEnd(), expected, `$ ${command}\n${ran.stderr}`);
    }
  });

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
