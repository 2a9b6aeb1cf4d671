/**
 * `npm run bench -- [--quick] [--only stage[,stage]] [--programs muster,etcd] [--first-port n] [--no-write] [--sources]`
 *
 * Measures Muster and etcd in turn and prints the table. `--only` also takes the parts `registry` and `store`, and
 * a part that ran in full is written to docs/benchmarks.md.
 * Muster is bundled first, as for a release; `--sources` runs its TypeScript files instead.
 * `--only 'huge store'` measures 10 million keys, which takes minutes and 3 GB of disk; `--keep folder` keeps them.
 * `--only 'stored records'` measures the CPU of single reads and puts, for a comparison with `--against`.
 * The stage `large fleet` also restarts the members with half their CPU, and then with half the clients'; `--cpu-share` changes that.
 * With `--earlier folder`, the stage `deploy` also measures the SDK of another installed checkout.
 * With `--against folder [--rounds n]` it compares this checkout with another installed one instead.
 */

import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { debianProgram } from '../../support/debian.ts';
import { goProgram } from '../../support/go.ts';
import { SERVER_SOURCES } from '../../support/programs.ts';
import { bundlePrograms } from '../runner/programs.ts';
import { comparison } from './compare.ts';
import { median } from './median.ts';
import { writePart } from './page.ts';
import { notes, page, type Results, table } from './report.ts';
import {
  type Figure,
  FULL,
  QUICK,
  REGISTRY_ROWS,
  type Size,
  STAGES,
  STORE_ROWS,
  type Stage,
} from './scenarios.ts';
import { etcdProgram, musterProgram, type Program, startCluster } from './servers.ts';

type BenchOptions = {
  readonly size: Size;
  readonly programs: readonly Program[];
  /** Names of stages or parts; all but the long ones when empty. */
  readonly only: readonly string[];
  /** The folder in which long stages keep their data. */
  readonly keep?: string | undefined;
  readonly firstPort: number;
  readonly wrk: string;
  readonly log: (line: string) => void;
};

function stagesOf(only: readonly string[]) {
  const names = new Set(STAGES.flatMap(({ name, part }) => [part ?? name, name]));
  const unknown = only.filter((name) => !names.has(name));
  if (unknown.length > 0)
    throw new Error(`no stage ${unknown.join(', ')}; there are: ${[...names].join(', ')}`);
  return STAGES.filter(
    ({ name, part }) => only.includes(name) || (part && (only.length === 0 || only.includes(part))),
  );
}

/** Runs the chosen stages. Those of the registry are repeated. */
export function bench(options: BenchOptions): Promise<Map<Program, Results>> {
  const { rounds } = options.size.registry;
  const stages = stagesOf(options.only).map((stage) => ({
    ...stage,
    rounds: stage.part === 'registry' ? rounds : 1,
  }));
  return runStages(stages, options);
}

/** Runs each stage for one program after the other, and gives the medians of its rounds. */
export async function runStages(
  stages: readonly (Stage & { readonly rounds: number })[],
  options: Omit<BenchOptions, 'only'>,
): Promise<Map<Program, Results>> {
  const { size, programs, keep, firstPort, wrk, log } = options;
  const figures = new Map(programs.map((program) => [program, [] as Figure[]]));
  for (const stage of stages) {
    for (const program of Array.from({ length: stage.rounds }, () => programs).flat()) {
      const kept = !stage.part && keep ? resolve(keep, `${program.name}-${size.hugeKeys}`) : undefined;
      log(`${stage.name}: ${program.name}`);
      const cluster = await startCluster(program, stage.nodes, firstPort, kept);
      try {
        const measured = await stage.run(cluster, size, wrk);
        log(`  ${measured.map(({ id, value }) => `${id} ${Number(value.toPrecision(3))}`).join(', ')}`);
        figures.get(program)?.push(...measured);
      } finally {
        await cluster.close();
      }
    }
  }
  return new Map([...figures].map(([program, all]) => [program, medians(all)]));
}

function medians(figures: readonly Figure[]): Results {
  const medianOf = (id: string) => median(figures.filter((one) => one.id === id).map(({ value }) => value));
  return new Map(figures.map((figure) => [figure.id, { ...figure, value: medianOf(figure.id) }]));
}

/**
 * Runs both versions on one core, where they take turns every few milliseconds, and the load on another. Whole runs in
 * turn cannot show a few percent, because a shared machine's speed drifts by a third from one run to the next.
 */
async function against(
  folder: string,
  rounds: number,
  options: Omit<BenchOptions, 'programs'>,
): Promise<string> {
  execFileSync('taskset', ['--all-tasks', '--pid', '--cpu-list', '1', `${process.pid}`]);
  const versionOf = ({ command, args, ...rest }: Program) => ({
    program: { ...rest, command: 'taskset', args: ['--cpu-list', '0', command, ...args] },
    results: [] as Results[],
  });
  const other = versionOf(musterProgram(resolve(folder, 'apps/server/src/main.ts')));
  const own = versionOf(musterProgram());
  const size = { ...options.size, seconds: 6, events: 5 * options.size.events };
  const stages = stagesOf(options.only.length > 0 ? options.only : ['store']).map(({ name }) => name);
  for (let round = 0; round < rounds; round++) {
    for (const stage of stages) {
      const runs = (round % 2 === 0 ? [other, own] : [own, other]).map(async ({ program, results }, i) => {
        const firstPort = options.firstPort + 10 * i;
        results.push(
          ...(await bench({ ...options, size, only: [stage], programs: [program], firstPort })).values(),
        );
      });
      await Promise.all(runs);
    }
  }
  return comparison(other.results, own.results);
}

export function chosenPrograms(names: readonly string[], server: string): Program[] {
  return names.map((name) => {
    if (name === 'muster') return musterProgram(server);
    if (name !== 'etcd') throw new Error(`no program ${name}; there are: muster, etcd`);
    const path = goProgram('etcd-3.7.5') ?? debianProgram('etcd');
    if (!path) throw new Error('etcd is not installed');
    return etcdProgram(path);
  });
}

function list(text: string): string[] {
  return text.split(',').filter((part) => part !== '');
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      quick: { type: 'boolean', default: false },
      only: { type: 'string', default: '' },
      programs: { type: 'string', default: 'muster,etcd' },
      'cpu-share': { type: 'string' },
      keep: { type: 'string' },
      sources: { type: 'boolean', default: false },
      earlier: { type: 'string' },
      against: { type: 'string' },
      rounds: { type: 'string', default: '4' },
      'first-port': { type: 'string', default: '21300' },
      'no-write': { type: 'boolean', default: false },
    },
  });
  const wrk = debianProgram('wrk');
  if (!wrk) throw new Error('wrk is not installed');
  const only = list(values.only);
  const usual = values.quick ? QUICK : FULL;
  const chosen = {
    ...usual,
    fleet: { ...usual.fleet, cpuShare: Number(values['cpu-share'] ?? usual.fleet.cpuShare) },
  };
  const size = values.earlier ? { ...chosen, deploy: { ...chosen.deploy, earlier: values.earlier } } : chosen;
  const log = (line: string): void => console.error(line);
  const options = { size, only, firstPort: Number(values['first-port']), wrk, log };
  if (values.against) return console.log(await against(values.against, Number(values.rounds), options));
  const server = values.sources ? SERVER_SOURCES : resolve(await bundlePrograms(), 'muster-server.js');
  const programs = chosenPrograms(list(values.programs), server);
  const results = await bench({ ...options, programs, keep: values.keep });
  const named = (name: string): Results | undefined =>
    [...results].find(([program]) => program.name === name)?.[1];
  const all = [...results].map(([program, figures]) => ({ name: program.name, results: figures }));
  const versions = programs.map(({ name, version }) => `${name}: ${version}`);
  const date = new Date().toISOString().slice(0, 10);
  const writes = !values.quick && !values['no-write'] && !values.sources && programs.length > 1;
  for (const [part, rows] of [
    ['registry', REGISTRY_ROWS],
    ['store', STORE_ROWS],
  ] as const) {
    if (!rows.some(({ id }) => all.some((one) => one.results.has(id)))) continue;
    const format = (columns?: number) => table(rows, named('Muster'), named('etcd'), columns);
    console.log(`\n${format()}\n\n${notes(rows, all).join('\n')}`);
    if (writes && (only.length === 0 || only.includes(part)))
      writePart(part, page(part, { table: format(4), versions, date, size }));
  }
}

if (import.meta.main) await main();
