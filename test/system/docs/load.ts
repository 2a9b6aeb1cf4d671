/** Calls and writes that go on during a drill, from a program on the host `apps`. */
import assert from 'node:assert/strict';
import { until } from '../../support/until.ts';
import { hosts, run, write } from './operator.ts';

export type LoadReport = {
  /** How many calls were answered with each body. */
  readonly answers: Readonly<Record<string, number>>;
  /** The error or the status of each call that failed. */
  readonly failures: readonly string[];
  /** How many calls have ended. */
  readonly calls: number;
  /** The key of each write that was acknowledged. */
  readonly acknowledged: readonly string[];
};

const PORT = 7000;
const PROGRAM = `import { createServer } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@muster/sdk';
const muster = connect();
const report = { answers: {}, failures: [], calls: 0, acknowledged: [] };
async function call() {
  try {
    const response = await muster.fetch(process.argv[2], { signal: AbortSignal.timeout(30000) });
    const body = (await response.text()).trim();
    if (response.ok) report.answers[body] = (report.answers[body] ?? 0) + 1;
    else report.failures.push(response.status + ' ' + body);
  } catch (error) {
    report.failures.push(String(error));
  }
  report.calls++;
}
async function put(i) {
  const key = 'load/' + process.pid + '/' + i;
  await muster.kv.put(key, 'x').then(() => report.acknowledged.push(key), () => {});
}
async function repeat(action) {
  for (let i = 0; ; i++) await Promise.all([action(i), delay(50)]);
}
repeat(call);
repeat(put);
createServer((_, response) => response.end(JSON.stringify(report))).listen(${PORT});
`;

export const readLoad = async (): Promise<LoadReport> =>
  JSON.parse((await hosts.run('apps', `curl -s localhost:${PORT}`)).output);

/** Waits until ten more calls have ended, and ten more writes are acknowledged. */
export async function awaitProgress(): Promise<LoadReport> {
  const before = await until(readLoad);
  return until(async () => {
    const now = await readLoad();
    return (
      now.calls >= before.calls + 10 && now.acknowledged.length >= before.acknowledged.length + 10 && now
    );
  });
}

/**
 * Runs `drill` while a program calls `url` and writes keys, each up to 20 times a second. Fails if an acknowledged write is
 * missing afterwards. The program logs in as the service `caller`, whose line in the access file must allow `load/`.
 */
export async function runUnderLoad(
  drill: () => Promise<unknown>,
  { caller = 'orders', url = 'http://payments.muster/' } = {},
): Promise<LoadReport> {
  const endpoints = await run('admin', 'echo $MUSTER_ENDPOINTS', '...');
  const login = `MUSTER_CACERT=${caller}/ca.pem MUSTER_CERT=${caller}/client.pem MUSTER_KEY=${caller}/client-key.pem`;
  await write('apps', 'load.mjs', PROGRAM);
  await run('apps', `MUSTER_ENDPOINTS=${endpoints} ${login} node load.mjs ${url} >>log 2>&1 & load=$!`);

  try {
    await awaitProgress();
    await drill();
    const report = await awaitProgress();

    const stored = new Set(
      (await run('admin', 'musterd ctl get --prefix --keys-only load/', '...')).split('\n'),
    );
    const lost = report.acknowledged.filter((key) => !stored.has(key));
    assert.deepEqual(lost, [], 'acknowledged writes are lost');
    return report;
  } finally {
    await hosts.run('apps', 'kill $load; wait $load');
  }
}
