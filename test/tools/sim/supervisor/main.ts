/**
 * `npm run sim:supervisor -- [--from n] [--seeds n] [--planted id]` runs seeds of the supervisor's simulator, and prints the timeline
 * of the first that fails. `--planted` first puts in a bug of `test/tools/planted/supervisor.ts`, and looks only for the promise
 * that this should break.
 */
import { parseArgs } from 'node:util';
import { plantWhileLoading } from '../../planted/loading.ts';
import { SUPERVISOR_BUGS } from '../../planted/supervisor.ts';
import { PROMISES } from './world.ts';

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '5000' },
    planted: { type: 'string' },
  },
});
const planted = SUPERVISOR_BUGS.find(({ id }) => id === values.planted);
if (values.planted !== undefined) {
  if (!planted)
    throw new Error(`--planted: expected one of ${SUPERVISOR_BUGS.map(({ id }) => id).join(', ')}`);
  plantWhileLoading(planted);
}
const { runSupervisorSeed } = await import('./run.ts');

const from = Number(values.from);
const seeds = Number(values.seeds);
let total = 0;
for (let seed = from; seed < from + seeds; seed++) {
  const { violation, timeline, programs } = await runSupervisorSeed(seed);
  total += programs;
  if (!violation || (planted && violation.invariant !== planted.invariant)) continue;

  console.log(timeline.join('\n'));
  console.log(`seed ${seed}: ${violation.invariant}: ${violation.text}. ${PROMISES[violation.invariant]}`);
  // `process.exit` would cut off a long timeline in a pipe.
  process.exitCode = 1;
  break;
}
if (!process.exitCode) console.log(`${seeds} seeds from ${from} pass, with ${total} programs`);
