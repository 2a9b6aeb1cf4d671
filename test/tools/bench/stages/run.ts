/** Runs stages, each on a fresh cluster of one program after the other. */
import { resolve } from 'node:path';
import { median } from '../median.ts';
import type { Results } from '../report.ts';
import { type Figure, type Size, STAGES, type Stage } from '../scenarios.ts';
import { type Program, startCluster } from '../servers.ts';

export type BenchOptions = {
  readonly size: Size;
  readonly programs: readonly Program[];
  /** The names of the stages. */
  readonly only: readonly string[];
  /** The folder in which the members keep their data. */
  readonly keep?: string | undefined;
  readonly firstPort: number;
  readonly wrk: string;
  readonly log: (line: string) => void;
};

function findStage(name: string): Stage {
  const stage = STAGES.find((stage) => stage.name === name);
  if (stage) return stage;
  throw new Error(`no stage ${name}; there are: ${STAGES.map(({ name }) => name).join(', ')}`);
}

async function runStage(stage: Stage, program: Program, options: BenchOptions): Promise<Figure[]> {
  const { size, keep, firstPort, wrk, log } = options;
  const kept = keep && resolve(keep, `${program.name}-${size.hugeKeys}`);
  log(`${stage.name}: ${program.name}`);
  const cluster = await startCluster(program, stage.nodes, firstPort, kept);
  try {
    const figures = await stage.run(cluster, size, wrk);
    log(`  ${figures.map(({ id, value }) => `${id} ${Number(value.toPrecision(3))}`).join(', ')}`);
    return figures;
  } finally {
    await cluster.close();
  }
}

function takeMedians(figures: readonly Figure[]): Results {
  const medianOf = (id: string): number =>
    median(figures.filter((figure) => figure.id === id).map(({ value }) => value));
  return new Map(figures.map((figure) => [figure.id, { ...figure, value: medianOf(figure.id) }]));
}

/** A stage that is repeated gives the medians of its rounds. */
export async function bench(options: BenchOptions): Promise<Map<Program, Results>> {
  const figures = new Map<Program, Figure[]>(options.programs.map((program) => [program, []]));
  for (const stage of options.only.map(findStage)) {
    const rounds = stage.isRepeated ? options.size.rounds : 1;
    for (let round = 0; round < rounds; round++)
      for (const [program, all] of figures) all.push(...(await runStage(stage, program, options)));
  }
  return new Map([...figures].map(([program, all]) => [program, takeMedians(all)]));
}
