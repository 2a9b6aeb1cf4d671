/**
 * `node test/tools/bench/counting/main.ts [--seconds=30] [--only=Fastify,Hono]`
 *
 * Measures what it costs a registered server to count its answers. Each framework gets `seconds` of alternating short rounds.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, execFile, fork } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { parseArgs, promisify } from 'node:util';
import type { Traffic } from '@muster/contract';
import { debianProgram } from '../../../support/debian.ts';
import { FRAMEWORKS, type Framework } from '../../../support/framework-server.ts';
import { startMuster } from '../../../support/muster.ts';
import { estimate } from '../calls/compare.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';

const CONNECTIONS = 16;
/** Each connection asks for this many different orders in a round. */
const ORDERS = 200;
const REQUESTS = CONNECTIONS * ORDERS;
const WARM_UP_PAIRS = 6;

type Round = { readonly perSecond: number; readonly cpuUs: number };

const { values: flags } = parseArgs({
  options: { seconds: { type: 'string', default: '30' }, only: { type: 'string' } },
});
const h2load = debianProgram('h2load');
assert.ok(h2load, 'h2load is missing: run npm run setup:interop');

async function readCpuUs(child: ChildProcess): Promise<number> {
  child.send('cpu');
  return (await once(child, 'message'))[0];
}

async function runRound(child: ChildProcess, port: number): Promise<Round> {
  const urls = Array.from({ length: ORDERS }, () => `http://127.0.0.1:${port}/orders/${randomInt(1e9)}`);
  const args = ['--h1', `-c${CONNECTIONS}`, `-n${REQUESTS}`, ...urls];

  const beforeUs = await readCpuUs(child);
  const { stdout } = await promisify(execFile)(h2load as string, args);
  const cpuUs = ((await readCpuUs(child)) - beforeUs) / REQUESTS;
  assert.match(stdout, new RegExp(`status codes: ${REQUESTS} 2xx`));
  return { perSecond: Number(/finished in \S+, ([\d.]+) req\/s/.exec(stdout)?.[1]), cpuUs };
}

/** Resolves with pairs of a round without counting and one with it. */
async function runPairs(child: ChildProcess): Promise<[Round, Round][]> {
  const [[plain, counting]] = await once(child, 'message');
  const runPair = async (isSwapped: boolean): Promise<[Round, Round]> => {
    const first = await runRound(child, isSwapped ? counting : plain);
    const second = await runRound(child, isSwapped ? plain : counting);
    return isSwapped ? [second, first] : [first, second];
  };
  for (let pair = 0; pair < WARM_UP_PAIRS; pair++) await runPair(pair % 2 === 1);

  const pairs: [Round, Round][] = [];
  const endMs = performance.now() + 1000 * Number(flags.seconds);
  while (performance.now() < endMs) pairs.push(await runPair(pairs.length % 2 === 1));
  return pairs;
}

async function measure(framework: Framework): Promise<string[]> {
  const cluster = await startMuster(1);
  const env = { ...process.env, MUSTER_ENDPOINTS: `${cluster.endpoints}` };
  const child = fork(new URL('servers.child.ts', import.meta.url), [framework], { env });
  try {
    const pairs = await runPairs(child);
    const traffic = await fetch(`${cluster.endpoints[0]}/v1/services/orders/traffic?by=instance`);
    assert.equal(((await traffic.json()) as Traffic).rows.length, 1, 'one of the two servers has counted');

    const rates = [0, 1].map((side) => median(pairs.map((pair) => (pair[side] as Round).perSecond)));
    const ratios = pairs.map(([plain, counting]) => counting.perSecond / plain.perSecond);
    const cpuUs = median(pairs.map(([plain]) => plain.cpuUs));
    const addedUs = pairs.map(([plain, counting]) => counting.cpuUs - plain.cpuUs);
    const figures = [estimate(ratios, 3), cpuUs.toFixed(1), estimate(addedUs, 2)];
    return [framework, ...rates.map((rate) => rate.toFixed(0)), ...figures];
  } finally {
    child.kill();
    await cluster.close();
  }
}

const rows = [
  [
    'server',
    'not counting, requests/s',
    'counting, requests/s',
    'ratio',
    'CPU for a request, µs',
    'added, µs',
  ],
];
for (const framework of FRAMEWORKS)
  if (flags.only?.split(',').includes(framework) ?? true) rows.push(await measure(framework));
console.log(formatTable(rows));
