/**
 * `npm run bench -- [--quick] [--only stage[,stage]] [--programs muster,etcd] [--first-port n] [--no-write] [--sources]`
 *
 * Measures Muster and etcd in turn and prints the table; a full run also writes docs/benchmarks.md.
 * Muster is bundled first, as for a release; `--sources` runs its TypeScript files instead.
 * `--only 'huge store'` measures 10 million keys, which takes minutes and 3 GB of disk; `--keep folder` keeps them.
 * With `--against folder [--rounds n]` it compares this checkout with another installed one instead.
 */

import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { debianProgram } from '../support/debian.ts';
import { goProgram } from '../support/go.ts';
import { SERVER_SOURCES } from '../support/programs.ts';
import { comparison } from './compare.ts';
import { writePart } from './page.ts';
import { notes, page, type Results, table } from './report.ts';
import { type Figure, FULL, QUICK, ROWS, type Size, STAGES, USUAL_STAGES } from './scenarios.ts';
import { etcdProgram, musterProgram, type Program, startCluster } from './servers.ts';

type BenchOptions = {
  readonly size: Size;
  readonly programs: readonly Program[];
  /** Names of stages; all but the long ones when empty. */
  readonly only: readonly string[];
  /** The folder in which long stages keep their data. */
  readonly keep?: string | undefined;
  readonly firstPort: number;
  readonly wrk: string;
  readonly log: (line: string) => void;
};

/** Runs the stages, each for one program after the other. */
export async function bench(options: BenchOptions): Promise<Map<Program, Map<string, Figure>>> {
  const { size, programs, only, keep, firstPort, wrk, log } = options;
  const unknown = only.filter((name) => !STAGES.some((stage) => stage.name === name));
  if (unknown.length > 0) {
    throw new Error(
      `no stage ${unknown.join(', ')}; there are: ${STAGES.map((stage) => stage.name).join(', ')}`,
    );
  }
  const results = new Map(programs.map((program) => [program, new Map<string, Figure>()]));
  for (const stage of STAGES) {
    if (!(only.length > 0 ? only : USUAL_STAGES).includes(stage.name)) continue;
    for (const program of programs) {
      log(`${stage.name}: ${program.name}`);
      const kept = stage.isLong && keep ? resolve(keep, `${program.name}-${size.hugeKeys}`) : undefined;
      const cluster = await startCluster(program, stage.nodes, firstPort, kept);
      try {
        for (const figure of await stage.run(cluster, size, wrk))
          results.get(program)?.set(figure.id, figure);
      } finally {
        await cluster.close();
      }
    }
  }
  return results;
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
  const stages = options.only.length > 0 ? options.only : USUAL_STAGES;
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

/** Bundles the member as a release does, and returns its script. */
function bundledServer(): string {
  const root = resolve(import.meta.dirname, '../..');
  // The native modules, which are not bundled, can be resolved from this folder.
  const folder = resolve(root, 'apps/musterd/dist/bench');
  execFileSync(process.execPath, [resolve(root, 'apps/dev/src/test-programs/main.ts'), folder]);
  return resolve(folder, 'muster-server.js');
}

function chosenPrograms(names: readonly string[], fromSources: boolean): Program[] {
  return names.map((name) => {
    if (name === 'muster') return musterProgram(fromSources ? SERVER_SOURCES : bundledServer());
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
      keep: { type: 'string' },
      sources: { type: 'boolean', default: false },
      against: { type: 'string' },
      rounds: { type: 'string', default: '4' },
      'first-port': { type: 'string', default: '21300' },
      'no-write': { type: 'boolean', default: false },
    },
  });
  const wrk = debianProgram('wrk');
  if (!wrk) throw new Error('wrk is not installed');
  const only = list(values.only);
  const size = values.quick ? QUICK : FULL;
  const log = (line: string): void => console.error(line);
  const options = { size, only, firstPort: Number(values['first-port']), wrk, log };
  if (values.against) return console.log(await against(values.against, Number(values.rounds), options));
  const programs = chosenPrograms(list(values.programs), values.sources);
  const results = await bench({ ...options, programs, keep: values.keep });
  const named = (name: string): Results | undefined =>
    [...results].find(([program]) => program.name === name)?.[1];
  const text = table(ROWS, named('Muster'), named('etcd'));
  const remarks = notes(
    ROWS,
    [...results].map(([program, figures]) => ({ name: program.name, results: figures })),
  );
  console.log(`\n${text}\n\n${remarks.join('\n')}`);
  if (values.quick || values['no-write'] || values.sources || only.length > 0 || programs.length < 2) return;
  const versions = programs.map(({ name, version }) => `${name}: ${version}`);
  const date = new Date().toISOString().slice(0, 10);
  writePart('store', page({ table: text, notes: remarks, versions, command: 'npm run bench', date, size }));
}

if (import.meta.main) await main();
