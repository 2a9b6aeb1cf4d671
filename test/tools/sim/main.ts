/**
 * `npm run sim -- [--from n] [--seeds n] [--jobs n]` runs seeds of the simulator and shrinks the first failure. `--seed 7`
 * replays one seed with its timeline. `--seed 7 --shrink` shrinks it and prints the flags that replay the result.
 */
import { parseArgs } from 'node:util';
import { commandOf, REDUCTION_FLAGS, reductionOf } from './reduction.ts';
import { Report } from './report.ts';
import { runSeed } from './run.ts';
import { runSeeds, type SeedTally } from './seeds.ts';
import { shrink } from './shrink.ts';

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '200' },
    jobs: { type: 'string', default: '1' },
    seed: { type: 'string' },
    shrink: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    'stop-at-first': { type: 'boolean', default: false },
    ...REDUCTION_FLAGS,
  },
});
/** Lines of a whole timeline that are shown. */
const TIMELINE_LINES = 600;

/** The settings that the flags override in each run. */
const given = reductionOf(values);

if (values.seed !== undefined) await replay(Number(values.seed));
else await hunt();

async function replay(seed: number): Promise<void> {
  if (values.shrink) return tellShrunk(seed);
  const { violation, timeline } = await runSeed(seed, true, given);
  for (const line of timeline.slice(-TIMELINE_LINES)) console.log(line);
  if (violation?.cause) console.log(violation.cause);
  console.log(violation ? `seed ${seed}: ${violation.oracle}: ${violation.message}` : `seed ${seed} passes`);
  process.exitCode = violation ? 1 : 0;
}

async function tellShrunk(seed: number): Promise<void> {
  const failed = await runSeed(seed, false, given);
  if (!failed.violation) return console.log(`seed ${seed} passes: there is nothing to shrink`);
  const left = await shrink(failed, given);
  const { story } = await runSeed(seed, true, left);
  for (const line of story) console.log(line);
  console.log(`replay with: ${commandOf(seed, left)}`);
  process.exitCode = 1;
}

async function hunt(): Promise<void> {
  const report = new Report();
  const failures: SeedTally[] = [];
  const before = process.cpuUsage();
  const [from, count, jobs] = [values.from, values.seeds, values.jobs].map(Number) as [
    number,
    number,
    number,
  ];
  for await (const tally of runSeeds(from, count, jobs, given)) {
    report.add(tally);
    if (!tally.failed) continue;
    failures.push(tally);
    console.log(`seed ${tally.seed}: ${tally.failed.oracle}: ${tally.failed.text}`);
    if (values['stop-at-first']) break;
  }
  const cpuSeconds = process.cpuUsage(before).user / 1e6;
  const [first] = failures;
  process.exitCode = first ? 1 : 0;
  if (values.json) {
    const failed = first?.failed ? { seed: first.seed, ...first.failed } : null;
    return console.log(JSON.stringify({ seeds: report.seeds, failed }));
  }
  console.log(`${report.text(cpuSeconds)}\n${failures.length} seeds failed`);
  if (first) await tellShrunk(first.seed);
}
