/**
 * `npm run sim:calls -- [--from n] [--seeds n] [--script name] [--planted id]` runs seeds of the callers' simulator. It prints the
 * timeline of the first that fails, or else how many calls failed and what excused them. `--script` plays an outage of `scripts.ts`
 * instead of random ones. `--planted` first undoes a fix, as `test/tools/planted/calls.ts` describes, and looks only for the invariant
 * that this should break.
 */
import { parseArgs } from 'node:util';
import { CALL_BUGS } from '../../planted/calls.ts';
import { plantWhileLoading } from '../../planted/loading.ts';
import { Tally } from './tally.ts';

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '10000' },
    script: { type: 'string' },
    planted: { type: 'string' },
  },
});
const planted = CALL_BUGS.find(({ id }) => id === values.planted);
if (values.planted !== undefined) {
  if (!planted) throw new Error(`--planted: expected one of ${CALL_BUGS.map(({ id }) => id).join(', ')}`);
  plantWhileLoading(planted);
}
const { runCallsSeed, SCENE_EVERY } = await import('./run.ts');
const { SCENE_INVARIANTS } = await import('./scenes.ts');
const { runScript } = await import('./scripts.ts');
const needsScene = SCENE_INVARIANTS.some((invariant) => invariant === planted?.invariant);

const [from, seeds] = [Number(values.from), Number(values.seeds)];
const tally = new Tally();
for (let seed = from; seed < from + seeds; seed++) {
  if (needsScene && seed % SCENE_EVERY !== 0) continue;
  const running = values.script ? runScript(values.script, seed, tally) : runCallsSeed(seed, tally);
  const { violation, timeline } = await running;
  if (!violation || (planted && violation.invariant !== planted.invariant)) continue;
  console.log(`${timeline.join('\n')}\nseed ${seed}: ${violation.invariant}: ${violation.text}`);
  process.exit(1);
}
console.log(`${seeds} seeds from ${from} pass\n${tally.describe()}`);
