/**
 * `node test/tools/bench/cost/main.ts [--instances 20000] [--runs 3] [--wait 120] [--against musterd-VERSION.tgz]`
 *
 * Measures what the writes of a registry cost three members of the packed musterd: CPU time for each operation, memory with all
 * instances, and memory `--wait` seconds after the instances and their history have gone. etcd gets the same work, and so does the
 * release in `--against`. The programs take turns, each run has a new cluster, and the table has the medians. Linux only.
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
import { machine } from '../report.ts';
import { type Cluster, etcdProgram, type Program, startCluster } from '../servers.ts';
import { compact, installMusterd, listMemory, perform } from './meter.ts';
import { OPERATIONS } from './operations.ts';

const MEMBERS = 3;
const START_MS = 3000;
/** Each operation first runs on this share of other instances, so that its code is compiled. */
const WARM_UP_SHARE = 1 / 4;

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
  register: 'CPU of all members for a registration, µs',
  heartbeat: '- for a heartbeat',
  update: '- for an update of an instance',
  deregister: '- for a deregistration',
  put: '- for a put',
  empty: 'Memory of an empty member without pages of files, MiB',
  full: `- with ${instances} instances`,
  emptied: `- ${waitSeconds} s after they and their history have gone`,
  kept: "- the same, as a multiple of the empty member's",
};
type Figures = Record<keyof typeof ROWS, number>;

const averageMemory = (cluster: Cluster) => listMemory(cluster).reduce((sum, mib) => sum + mib) / MEMBERS;

async function measure(program: Program): Promise<Figures> {
  const cluster = await startCluster(program, MEMBERS, await portsInARow(2 * MEMBERS));
  try {
    await sleep(START_MS);
    const figures = { empty: averageMemory(cluster) } as Figures;

    for (const operation of OPERATIONS)
      await perform(cluster, operation, WARM_UP_SHARE * instances, instances);
    for (const operation of OPERATIONS) {
      figures[operation] = await perform(cluster, operation, instances);
      if (operation === 'register') figures.full = averageMemory(cluster);
    }

    await compact(cluster);
    await sleep(1000 * waitSeconds);
    figures.emptied = averageMemory(cluster);
    figures.kept = figures.emptied / figures.empty;
    return figures;
  } finally {
    await cluster.close();
  }
}

function formatRow(id: keyof Figures, results: readonly Figures[][]): string {
  const [own = 0, ...others] = results.map((ofProgram) => median(ofProgram.map((figures) => figures[id])));
  const format = (value: number) => value.toFixed(id === 'kept' ? 2 : 0);
  const compared = others.flatMap((other) => [format(other), (own / other).toFixed(2)]);
  return `| ${[ROWS[id], format(own), ...compared].join(' | ')} |`;
}

const etcdPath = goProgram('etcd-3.7.5');
assert(etcdPath, 'etcd 3.7.5 is missing: run npm run setup:interop');
const programs = [await installMusterd(await packed(NAMES.musterd)), etcdProgram(etcdPath)];
if (flags.against) programs.push({ ...(await installMusterd(resolve(flags.against))), name: 'earlier' });

const results = programs.map((): Figures[] => []);
for (let run = 1; run <= runs; run++)
  for (const [i, program] of programs.entries()) {
    const figures = await measure(program);
    results[i]?.push(figures);
    console.error(`run ${run}, ${program.name}: ${JSON.stringify(figures)}`);
  }

const columns = programs.flatMap(({ name }, i) => (i === 0 ? [name] : [name, 'ratio']));
console.log(`${programs.map(({ version }) => version).join('; ')}; on ${machine()}\n`);
console.log(`| on ${MEMBERS} members | ${columns.join(' | ')} |\n|${'---|'.repeat(columns.length + 1)}`);
for (const id of Object.keys(ROWS) as (keyof Figures)[]) console.log(formatRow(id, results));
