/**
 * `node test/tools/bench/fast-path/main.ts [--seconds=5] [--rounds=3]`
 *
 * Measures a member's CPU time for small requests on the fast path of HTTP/1.1, and for the same requests through `node:http`.
 * The two take turns on one bundled member, and the table has the medians. Linux only.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { debianProgram } from '../../../support/debian.ts';
import { portsInARow } from '../../../support/ports.ts';
import { findPrograms } from '../bundled.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';
import { MUSTER, PER_SERVICE, type Request } from '../registry/workload.ts';
import { formatRatio } from '../report.ts';
import { cpuSeconds, leaderOf, musterProgram, startCluster } from '../servers.ts';
import { load, writeReplay } from '../wrk.ts';

/** The member ignores this header, but the fast path leaves every connection with it to `node:http`. */
const UNUSUAL_HEADER = 'Proxy-Connection: keep-alive';
const REQUESTS: Record<string, (i: number) => Request> = {
  '`PUT /v1/kv/key`': MUSTER.put,
  '`GET /v1/kv/key`': MUSTER.get,
  'Lookup of 100 instances': () => MUSTER.lookup(0),
  Heartbeat: MUSTER.heartbeat,
};

const { values } = parseArgs({
  options: { seconds: { type: 'string', default: '5' }, rounds: { type: 'string', default: '3' } },
});
const [seconds, rounds] = [Number(values.seconds), Number(values.rounds)];
const wrk = debianProgram('wrk') ?? assert.fail('wrk is not installed');
const program = musterProgram(join(await findPrograms(), 'muster-server.js'));
const cluster = await startCluster(program, 1, await portsInARow(2));
const { url, pid } = await leaderOf(cluster);
const numbers = Array.from({ length: PER_SERVICE }, (_, i) => i);

async function send([method, path, body]: Request): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url + path, { method, headers, body: JSON.stringify(body) });
  assert(response.ok, await response.text());
}

/** Returns the member's CPU time for one request, in µs. */
async function measure(file: string, header?: string): Promise<number> {
  const before = cpuSeconds(pid);
  const options = { wrk, url, args: [file], header, connections: 32, threads: 1, seconds };
  const { perSecond } = await load({ ...options, script: 'replay' });
  return (1e6 * (cpuSeconds(pid) - before)) / (perSecond * seconds);
}

for (const request of numbers.flatMap(MUSTER.register)) await send(request);

const rows = [['CPU for a request', 'fast path', '`node:http`', 'ratio']];
for (const [title, request] of Object.entries(REQUESTS)) {
  const file = writeReplay(numbers.map(request));
  const pairs: (readonly [number, number])[] = [];
  for (let round = 0; round <= rounds; round++)
    pairs.push([await measure(file), await measure(file, UNUSUAL_HEADER)]);

  // The first round compiles the code.
  const [own, plain] = [median(pairs.slice(1).map(([a]) => a)), median(pairs.slice(1).map(([, b]) => b))];
  rows.push([title, `${own.toFixed(0)} µs`, `${plain.toFixed(0)} µs`, formatRatio(own, plain)]);
}
await cluster.close();
console.log(formatTable(rows));
