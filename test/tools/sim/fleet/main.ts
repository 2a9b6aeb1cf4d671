/**
 * `npm run sim:fleet -- [--seeds n] [--from n] [--verbose]` simulates the restart of all members under a fleet, whose size and
 * speeds each seed draws. It prints the seeds that break an invariant. `--clients n` instead runs that many clients one by one at
 * full speed, and prints the figures.
 * `--planted id` first undoes a fix, as `test/tools/planted/fleet.ts` describes.
 */
import { parseArgs } from 'node:util';
import { FLEET_BUGS } from '../../planted/fleet.ts';
import { plantWhileLoading } from '../../planted/loading.ts';

const { values } = parseArgs({
  options: {
    clients: { type: 'string' },
    seeds: { type: 'string', default: '200' },
    from: { type: 'string', default: '1' },
    verbose: { type: 'boolean', default: false },
    planted: { type: 'string' },
  },
});
if (values.planted !== undefined) {
  const planted = FLEET_BUGS.find(({ id }) => id === values.planted);
  if (!planted) throw new Error(`--planted: expected one of ${FLEET_BUGS.map(({ id }) => id).join(', ')}`);
  plantWhileLoading(planted);
}
const { drawFleet, runFleet } = await import('./run.ts');

// An outage makes millions of errors, whose stack traces would take much of the run.
Error.stackTraceLimit = 0;
const inFull = values.clients !== undefined && {
  clients: Number(values.clients),
  scale: 1,
  processes: 0,
  speeds: { members: 1, clients: 1 },
  deadEvery: 101,
  outageMs: 5000,
  freezes: false,
  hasUsers: false,
};
const seeds = inFull ? 1 : Number(values.seeds);
let failed = 0;
for (let at = 0; at < seeds; at++) {
  const fleet = { ...drawFleet(Number(values.from) + at), ...inFull };
  const { figures, violations } = await runFleet({
    ...fleet,
    log: values.verbose ? console.error : undefined,
  });
  if (seeds === 1 || violations.length > 0) console.log(JSON.stringify({ ...fleet, ...figures }));
  if (violations.length === 0) continue;
  console.log(`broken: ${violations.join(', ')}`);
  failed++;
}
console.log(`${seeds - failed} of ${seeds} seeds passed`);
process.exitCode = failed > 0 ? 1 : 0;
