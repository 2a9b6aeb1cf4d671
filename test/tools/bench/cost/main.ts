/**
 * `node test/tools/bench/cost/main.ts [--instances 20000] [--runs 3] [--wait 120] [--against musterd-VERSION.tgz]`
 *
 * Measures what the writes of a registry cost three members of the packed musterd: CPU time for each operation with 64 and with 2
 * in flight, memory with all instances, and memory `--wait` seconds after the instances and their history have gone. etcd gets the same work,
 * and so does the release in `--against`. The programs take turns, each run has a new cluster, and the table has the medians. Linux only.
 */
import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { goProgram } from '../../../support/go.ts';
import { packed } from '../../../support/packed.ts';
import { portsInARow } from '../../../support/ports.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';
import { formatRatio } from '../report.ts';
import { type Cluster, etcdProgram, type Program, startCluster } from '../servers.ts';
import { compact, installMusterd, listMemory, perform } from './meter.ts';
import { OPERATIONS } from './operations.ts';

const MEMBERS = 3;
const START_MS = 3000;
/** Each operation first runs on this share of other instances, so that its code is compiled. */
const WARM_UP_SHARE = 1 / 4;
/** A registry usually has few writes at a time, which share no sync and no message. They are slow, so fewer instances take part. */
const LIGHT_LOAD = { inFlight: 2, share: 0.15 };

const { values: flags } = parseArgs({
  options: {
    instances: { type: 'string', default: '20000' },
    runs: { type: 'string', default: '3' },
    wait: { type: 'string', default: '120' },
    against: { type: 'string' },
  },
});
const [instances, runs, waitSeconds] = [Number(flags.instances), Number(flags.runs), Number(flags.wait)];
assert(
  instances > 0 && runs > 0 && waitSeconds >= 0,
  'expected --instances and --runs above 0, and --wait from 0',
);

const ROWS = {
  register: 'CPU of all members for a registration',
  renew: '- for a renewal on the WebSocket',
  heartbeat: '- for a heartbeat',
  update: '- for an update of an instance',
  deregister: '- for a deregistration',
  put: '- for a put',
  'light register': 'CPU of all members for a registration, with 2 in flight',
  'light renew': '- for a renewal on the WebSocket, with 2 in flight',
  'light heartbeat': '- for a heartbeat, with 2 in flight',
  'light update': '- for an update of an instance, with 2 in flight',
  'light deregister': '- for a deregistration, with 2 in flight',
  'light put': '- for a put, with 2 in flight',
  empty: 'Memory of an empty member, without pages of files',
  full: `- with ${instances.toLocaleString('en')} instances`,
  emptied: `- ${waitSeconds} s after they and their history have gone`,
};
type Figures = Record<keyof typeof ROWS, number>;

const averageMemory = (cluster: Cluster) => listMemory(cluster).reduce((sum, mib) => sum + mib) / MEMBERS;

async function measureWork(cluster: Cluster): Promise<Figures> {
  await sleep(START_MS);
  const figures = { empty: averageMemory(cluster) } as Figures;

  for (const operation of OPERATIONS)
    await perform(cluster, operation, WARM_UP_SHARE * instances, { first: instances });
  for (const operation of OPERATIONS) {
    figures[operation] = await perform(cluster, operation, instances);
    if (operation === 'register') figures.full = averageMemory(cluster);
  }

  const { inFlight, share } = LIGHT_LOAD;
  const count = Math.ceil(share * instances);
  for (const operation of OPERATIONS)
    figures[`light ${operation}`] = await perform(cluster, operation, count, {
      first: 2 * instances,
      inFlight,
    });

  await compact(cluster);
  return figures;
}

async function addEmptiedMemory(cluster: Cluster, figures: Figures): Promise<Figures> {
  await sleep(1000 * waitSeconds);
  const emptied = averageMemory(cluster);
  await cluster.close();
  return { ...figures, emptied };
}

/** A cluster that has done its work waits idly while the next one works. */
async function measureRun(programs: readonly Program[]): Promise<Figures[]> {
  await using stack = new AsyncDisposableStack();
  const waiting: Promise<Figures>[] = [];
  for (const program of programs) {
    console.error(`cost: ${program.name}`);
    const cluster = await startCluster(program, MEMBERS, await portsInARow(2 * MEMBERS));
    stack.defer(cluster.close);
    waiting.push(addEmptiedMemory(cluster, await measureWork(cluster)));
  }
  return await Promise.all(waiting);
}

function formatRow(id: keyof Figures, results: readonly Figures[][]): string[] {
  const [own = 0, ...others] = results.map((ofProgram) => median(ofProgram.map((figures) => figures[id])));
  const unit = OPERATIONS.some((operation) => id.endsWith(operation)) ? 'µs' : 'MiB';
  const format = (value: number): string => `${value.toFixed(0)} ${unit}`;
  return [ROWS[id], format(own), ...others.flatMap((other) => [format(other), formatRatio(own, other)])];
}

const etcdPath = goProgram('etcd-3.7.5');
assert(etcdPath, 'etcd 3.7.5 is missing: run npm run setup:interop');
const programs = [await installMusterd(await packed(NAMES.musterd)), etcdProgram(etcdPath)];
if (flags.against) programs.push({ ...(await installMusterd(resolve(flags.against))), name: 'earlier' });

const results = programs.map((): Figures[] => []);
for (let run = 1; run <= runs; run++)
  for (const [i, figures] of (await measureRun(programs)).entries()) results[i]?.push(figures);

const columns = programs.flatMap(({ name }, i) => (i === 0 ? [name] : [name, 'ratio']));
const rows = (Object.keys(ROWS) as (keyof Figures)[]).map((id) => formatRow(id, results));
console.log(formatTable([['what', ...columns], ...rows]));
