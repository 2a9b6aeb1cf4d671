/** No text, and no request about it, may keep a member's main thread from its other clients. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Prng } from '@muster/base';
import type { ConfigFile } from '@muster/contract';
import { connect } from '@muster/sdk';
import { startMuster } from '../../support/muster.ts';
import { SEED } from '../../support/stress.ts';
import { MEASURED, takeLongestTurn } from '../../tools/neighbours/iterations.ts';
import { chooseFills, SHAPES } from './costly-texts.ts';

const TURN_MS_MAX = 100;
const ANSWER_CHARS_MAX = 10_000_000;
const APPLY_BYTES_MAX = 32 * 2 ** 20;

type Sent = { readonly method?: string; readonly body?: string; readonly type?: string };

/** `send` expects a status, an answer of bounded size, and only short turns of the member's event loop since the last request. */
async function startMeasured(t: TestContext) {
  const cluster = await startMuster(1, { env: { NODE_OPTIONS: MEASURED } });
  t.after(() => cluster.close());
  const [url = ''] = cluster.endpoints;
  const pid = cluster.members[0]?.process?.pid as number;
  let longestMs = 0;
  t.after(() => t.diagnostic(`the longest turn took ${Math.ceil(longestMs)} ms of CPU time`));
  await takeLongestTurn(pid);

  async function send(status: number, path: string, { type = 'application/json', ...sent }: Sent = {}) {
    const headers = { 'content-type': type, prefer: 'wait' };
    const signal = AbortSignal.timeout(240_000);
    const response = await fetch(`${url}/v1/configs${path}`, { ...sent, headers, signal });
    const answer = await response.text();
    const { cpuMs } = await takeLongestTurn(pid);
    longestMs = Math.max(longestMs, cpuMs);

    const request = `${sent.method ?? 'GET'} ${path} with SEED=${SEED}`;
    assert.equal(response.status, status, `${request}: ${answer.slice(0, 500)}`);
    assert.ok(answer.length <= ANSWER_CHARS_MAX, `${request}: an answer of ${answer.length} characters`);
    assert.ok(cpuMs <= TURN_MS_MAX, `${request}: a turn of ${Math.ceil(cpuMs)} ms`);
  }
  const put = (status: number, path: string, body: string) => send(status, path, { method: 'PUT', body });
  const apply = (status: number, files: readonly ConfigFile[], query = '') =>
    send(status, query, { method: 'POST', body: JSON.stringify({ files }) });
  return { url, send, put, apply };
}

const listFiles = (count: number, toFile: (at: number) => Omit<ConfigFile, 'format'>): ConfigFile[] =>
  Array.from({ length: count }, (_, at) => ({ format: 'json', ...toFile(at) }));

const writeFields = (count: number, salt: number): string =>
  JSON.stringify(Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, `é${salt}`])));

for (const { title, format, write } of SHAPES)
  test(`${title}, up to the limit and past it`, async (t) => {
    const { send, put } = await startMeasured(t);
    const { within, past } = chooseFills(new Prng(`${SEED} ${title}`));
    const path = `/large?format=${format}`;

    await put(400, path, write(past, 1));
    await put(200, path, write(within, 1));
    await put(200, `${path}&ns=prod`, write(within, 2));
    await put(200, `${path}&dryRun=true`, write(within, 3));
    await put(200, path, write(within, 3));

    await send(200, '/large?ns=prod');
    await send(200, '/large/layers?ns=prod');
    await Promise.all(Array.from({ length: 5 }, () => send(200, '/large/diff')));
    await send(200, '/large/rollback', { method: 'POST' });
  });

test('JSON that is sent as plain text', async (t) => {
  const { send } = await startMeasured(t);
  await send(400, '/large', { method: 'PUT', type: 'text/plain', body: writeFields(80_000, 1) });
});

test('a change and a dry run of a default layer that 100 namespaces follow', async (t) => {
  const { url, put, apply } = await startMeasured(t);
  const fields = new Prng(SEED).int(15_000, 20_000);
  const layers = listFiles(100, (at) => ({ name: 'limits', ns: `n${at}`, text: `{"own":${at}}` }));
  await apply(200, layers);

  const clients = layers.map(({ ns = '' }) => connect({ endpoints: url, namespace: ns }));
  t.after(() => Promise.all(clients.map((client) => client.close())));
  const configs = await Promise.all(clients.map((client) => client.config('limits')));

  await put(200, '/limits?dryRun=true', writeFields(fields, 1));
  await put(200, '/limits?now=true', writeFields(fields, 1));
  for (const { value } of configs) assert.equal(Object.keys(value as object).length, fields + 1);
});

test('an apply of many files, up to the limits and past them', async (t) => {
  const { apply } = await startMeasured(t);
  const listSmall = (count: number, text: string) =>
    listFiles(count, (at) => ({ name: `small/${at}`, text }));
  const count = new Prng(SEED).int(2500, 3000);

  await apply(200, listSmall(count, writeFields(20, 1)), '?dryRun=true');
  await apply(200, listSmall(count, writeFields(20, 1)));
  await apply(400, listSmall(14_000, '{'));
  await apply(413, listSmall(14_000, writeFields(20, 2)));
  await apply(400, listSmall(20_000, '{}'));
});

test('an apply of large files, up to the limit of its body and past it', async (t) => {
  const { apply } = await startMeasured(t);
  const text = writeFields(new Prng(SEED).int(50_000, 60_000), 1);
  const fitting = Math.floor(APPLY_BYTES_MAX / (Buffer.byteLength(JSON.stringify(text)) + 100));
  const listLarge = (count: number) => listFiles(count, (at) => ({ name: `large/${at}`, text }));

  await apply(413, listLarge(fitting + 1));
  await apply(200, listLarge(fitting));
  await apply(400, [{ name: 'one', format: 'json', text: text.repeat(fitting) }]);
});
