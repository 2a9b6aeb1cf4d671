/**
 * `npm run sim:configs -- [--from n] [--seeds n] [--planted id]` runs seeds of the simulator of configurations. It prints the timeline
 * of the first that fails, or else how the commands ended and how often each excuse was used. `--planted` first puts in a bug of
 * `test/tools/planted/configs.ts`, and looks only for the promise that this should break.
 */
import { parseArgs } from 'node:util';
import { CONFIG_BUGS } from '../../planted/configs.ts';
import { plantWhileLoading } from '../../planted/loading.ts';
import { PROMISES } from './world.ts';

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '10000' },
    planted: { type: 'string' },
  },
});
const planted = CONFIG_BUGS.find(({ id }) => id === values.planted);
if (values.planted !== undefined) {
  if (!planted) throw new Error(`--planted: expected one of ${CONFIG_BUGS.map(({ id }) => id).join(', ')}`);
  plantWhileLoading(planted);
}
const { createCounts, runConfigsSeed } = await import('./run.ts');

const from = Number(values.from);
const seeds = Number(values.seeds);
const counts = createCounts();
for (let seed = from; seed < from + seeds; seed++) {
  const { violation, timeline } = await runConfigsSeed(seed, counts, planted?.invariant);
  if (!violation) continue;

  console.log(timeline.join('\n'));
  console.log(`seed ${seed}: ${violation.invariant}: ${violation.text}. ${PROMISES[violation.invariant]}`);
  process.exit(1);
}

console.log(`${seeds} seeds from ${from} pass. Commands ended like this:`);
for (const [end, count] of [...counts.ends].sort()) console.log(`${String(count).padStart(9)}  ${end}`);
console.log(['Promises were waived this often:', ...counts.tally.listWaivers()].join('\n'));
