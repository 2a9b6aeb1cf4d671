/** Programs that use `config/` as they would any prefix of etcd, beside real configurations. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { base64, post } from '../../support/etcd-json.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { callRest } from '../../support/reports.ts';

const KEYS = Number(process.env.MUSTER_FLOOD_KEYS ?? 100_000);
const HEAP_MB_MAX = 256;

async function start(t: TestContext): Promise<MusterMember> {
  const cluster = await startMuster(1, { env: { NODE_OPTIONS: `--max-old-space-size=${HEAP_MB_MAX}` } });
  t.after(() => cluster.close());
  return cluster.members[0] as MusterMember;
}

/** Resolves with the milliseconds that the puts took. */
async function putMany(url: string, toEntry: (at: number) => readonly [string, string]): Promise<number> {
  const startMs = performance.now();
  for (let first = 0; first < KEYS; first += 100) {
    const entries = Array.from({ length: 100 }, (_, at) => toEntry(first + at));
    const success = entries.map(([key, value]) => ({
      request_put: { key: base64(key), value: base64(value) },
    }));
    await post(url, '/v3/kv/txn', { success }, 60_000);
  }
  return performance.now() - startMs;
}

async function countHeads(url: string): Promise<number> {
  const span = {
    key: base64('/muster-configs/live/heads/'),
    range_end: base64('/muster-configs/live/heads0'),
  };
  const { count = 0 } = (await post(url, '/v3/kv/range', { ...span, count_only: true })) as {
    count?: string;
  };
  return Number(count);
}

for (const [title, toEntry] of [
  ['plain strings', (at: number) => [`many/${at}`, `host-${at}`] as const],
  ['JSON values', (at: number) => [`many/${at}`, `{"at":${at}}`] as const],
  ['new values of 100 keys', (at: number) => [`many/${at % 100}`, `{"at":${at}}`] as const],
] as const)
  test(`${KEYS} ${title} under config/ are not slowed much, and hold up no configuration`, async (t) => {
    const member = await start(t);
    const url = member.clientUrl;
    const putUnder = (prefix: string) =>
      putMany(url, (at) => {
        const [key, value] = toEntry(at);
        return [prefix + key, value];
      });
    await callRest(`${url}/v1/configs/orders`, undefined, 'PUT', { rate: 1 });

    const elsewhereMs = await putUnder('other/');
    const ms = await putUnder('config/');
    await callRest(`${url}/v1/configs/orders`, undefined, 'PUT', { rate: 2 });
    const startMs = performance.now();
    assert.deepEqual(await callRest(`${url}/v1/configs/orders`), { rate: 2 });
    t.diagnostic(
      `${ms | 0} ms against ${elsewhereMs | 0} ms elsewhere, and a read after ${(performance.now() - startMs) | 0} ms`,
    );
    assert.ok(ms < 2.5 * elsewhereMs, `${ms} ms against ${elsewhereMs} ms`);
    assert.equal(await countHeads(url), 1);

    await member.stop();
    await member.start();
    assert.deepEqual(await callRest(`${url}/v1/configs/orders`), { rate: 2 });
    const [key] = toEntry(KEYS - 1);
    const last = await fetch(`${url}/v1/configs/${encodeURIComponent(key)}`);
    assert.equal(last.status, 422);
  });
