/**
 * `node test/tools/bench/secrets/main.ts [--quick]`
 *
 * Measures reads of a secret beside those of a public configuration with the same value, on one member with logins and events. It names
 * each reader that misses the target. `--quick` only shows that the benchmark runs.
 */
import assert from 'node:assert/strict';
import { Agent, get } from 'node:http';
import type { EventList, LoginResult } from '@muster/contract';
import { applyAccess } from '../../../support/access.ts';
import { post } from '../../../support/etcd-json.ts';
import { startMuster } from '../../../support/muster.ts';
import { callRest } from '../../../support/reports.ts';
import { enableAuth, PASSWORD } from '../../../support/users.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';
import { amount, formatRatio } from '../report.ts';

const IS_QUICK = process.argv.includes('--quick');
const ROUNDS = IS_QUICK ? 1 : 9;
const ROUND_MS = IS_QUICK ? 100 : 1000;
const IN_FLIGHT = 32;
const SLOWDOWN_MAX = 1.2;
const VALUE = Object.fromEntries(
  Array.from({ length: 20 }, (_, i) => [`setting${i}`, `${i}`.padEnd(27, '.')]),
);

const agent = new Agent({ keepAlive: true });

/** Resolves with the reads per second. */
async function measureRate(url: string, token: string): Promise<number> {
  const read = () =>
    new Promise((resolve, reject) => {
      get(url, { agent, headers: { authorization: token } }, (response) => {
        assert.equal(response.statusCode, 200);
        response.resume().on('end', resolve);
      }).on('error', reject);
    });
  const startMs = performance.now();
  let reads = 0;
  const readAgainAndAgain = async () => {
    for (; performance.now() - startMs < ROUND_MS; reads++) await read();
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, readAgainAndAgain));
  return (1000 * reads) / (performance.now() - startMs);
}

const cluster = await startMuster(1, { flags: ['--rate-limit=0'] });
const [url = ''] = cluster.endpoints;
const logIn = async (name: string) =>
  (await callRest<LoginResult>(`${url}/v1/auth/login`, undefined, 'POST', { name, password: PASSWORD }))
    .token;

await post(url, '/v3/auth/user/add', { name: 'orders', password: PASSWORD });
await applyAccess(url, { services: { orders: { config: ['open', 'db'] } } });
await enableAuth(url, PASSWORD);
const root = await logIn('root');
await callRest(`${url}/v1/configs/open`, root, 'PUT', VALUE);
await callRest(`${url}/v1/configs/db?secret=true`, root, 'PUT', VALUE);

const rows = [['reader', 'a secret', 'a public configuration', 'ratio']];
for (const [reader, token] of Object.entries({ 'a service': await logIn('orders'), 'an admin': root })) {
  const rates = { db: [] as number[], open: [] as number[] };
  // The first round warms up.
  for (let round = 0; round <= ROUNDS; round++)
    for (const [name, seen] of Object.entries(rates))
      seen.push(await measureRate(`${url}/v1/configs/${name}`, token));

  const [secret, open] = [median(rates.db.slice(1)), median(rates.open.slice(1))];
  rows.push([reader, amount(secret, '/s'), amount(open, '/s'), formatRatio(secret, open)]);
  if (open / secret > SLOWDOWN_MAX) console.error(`This misses its target: ${reader}`);
}

const { events } = await callRest<EventList>(`${url}/v1/events?type=secret`, root);
assert.deepEqual(new Set(events.map(({ action }) => action)), new Set(['first-read', 'read']));
console.log(formatTable(rows));
agent.destroy();
await cluster.close();
