/**
 * `node test/tools/bench/stages/main.ts STAGE... [--quick] [--rounds n] [--programs muster,etcd] [--first-port n] [--sources]`
 *
 * Measures the stages of `scenarios.ts` at Muster and etcd in turn, and prints their table and the targets that they miss.
 * Muster is bundled, as for a release; `--sources` runs its TypeScript files instead.
 * The stage `huge store` takes minutes and 3 GB of disk; `--keep folder` keeps its keys.
 * The stage `large fleet` also restarts the members with half their CPU, and then with half the clients'; `--cpu-share` changes that.
 * With `--earlier folder`, the stage `deploy` also measures the SDK of another installed checkout.
 * With `--against folder` it compares this checkout with another installed one instead.
 */
import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { debianProgram } from '../../../support/debian.ts';
import { goProgram } from '../../../support/go.ts';
import { SERVER_SOURCES } from '../../../support/programs.ts';
import { findPrograms } from '../bundled.ts';
import { listMissedTargets, listNotes, type Results, table } from '../report.ts';
import { FULL, QUICK, ROWS, type Size, STAGES } from '../scenarios.ts';
import { etcdProgram, musterProgram, type Program } from '../servers.ts';
import { compareWith } from './compare.ts';
import { type BenchOptions, bench } from './run.ts';

const { values: flags, positionals: stages } = parseArgs({
  allowPositionals: true,
  options: {
    quick: { type: 'boolean' },
    programs: { type: 'string', default: 'muster,etcd' },
    'cpu-share': { type: 'string' },
    keep: { type: 'string' },
    sources: { type: 'boolean' },
    earlier: { type: 'string' },
    against: { type: 'string' },
    rounds: { type: 'string' },
    'first-port': { type: 'string', default: '21300' },
  },
});
assert(stages.length > 0, `expected some of these stages: ${STAGES.map(({ name }) => name).join(', ')}`);
assert(!flags.keep || stages.join() === 'huge store', '--keep is only for the stage huge store');

function chooseSize(): Size {
  const usual = flags.quick ? QUICK : FULL;
  return {
    ...usual,
    rounds: Number(flags.rounds ?? usual.rounds),
    fleet: { ...usual.fleet, cpuShare: Number(flags['cpu-share'] ?? usual.fleet.cpuShare) },
    deploy: { ...usual.deploy, earlier: flags.earlier },
  };
}

async function findProgram(name: string): Promise<Program> {
  if (name === 'muster')
    return musterProgram(flags.sources ? SERVER_SOURCES : resolve(await findPrograms(), 'muster-server.js'));

  assert(name === 'etcd', `no program ${name}; there are: muster, etcd`);
  return etcdProgram(
    goProgram('etcd-3.7.5') ?? debianProgram('etcd') ?? assert.fail('etcd is not installed'),
  );
}

async function compareWithEtcd(options: Omit<BenchOptions, 'programs'>): Promise<string> {
  const programs = await Promise.all(flags.programs.split(',').map(findProgram));
  const results = await bench({ ...options, programs, keep: flags.keep });
  const byName = new Map<string, Results>([...results].map(([{ name }, figures]) => [name, figures]));
  const [muster, etcd] = [byName.get('Muster'), byName.get('etcd')];

  const notes = [...byName].flatMap(([name, figures]) => listNotes(name, figures));
  return [table(ROWS, muster, etcd), '', ...notes, ...listMissedTargets(ROWS, muster, etcd)].join('\n');
}

const options: Omit<BenchOptions, 'programs'> = {
  size: chooseSize(),
  only: stages,
  firstPort: Number(flags['first-port']),
  wrk: debianProgram('wrk') ?? assert.fail('wrk is not installed'),
  log: console.error,
};
console.log(flags.against ? await compareWith(flags.against, options) : await compareWithEtcd(options));
