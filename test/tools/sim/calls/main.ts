/**
 * `npm run sim:calls -- [--from n] [--seeds n] [--planted id]` runs seeds of the callers' simulator, and prints the timeline
 * of the first that fails. `--planted` first undoes a fix, as `test/tools/planted/calls.ts` describes, and looks only
 * for the invariant that this should break.
 */
import { parseArgs } from 'node:util';
import { CALL_BUGS } from '../../planted/calls.ts';
import { plantWhileLoading } from '../../planted/loading.ts';

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '10000' },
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
const needsScene = SCENE_INVARIANTS.some((invariant) => invariant === planted?.invariant);

const [from, seeds] = [Number(values.from), Number(values.seeds)];
let total = 0;
for (let seed = from; seed < from + seeds; seed++) {
  if (needsScene && seed % SCENE_EVERY !== 0) continue;
  const { calls, violation, timeline } = await runCallsSeed(seed);
  total += calls;
  if (!violation || (planted && violation.invariant !== planted.invariant)) continue;
  console.log(`${timeline.join('\n')}\nseed ${seed}: ${violation.invariant}: ${violation.text}`);
  process.exit(1);
}
console.log(`${seeds} seeds from ${from} pass, with ${total} calls`);
