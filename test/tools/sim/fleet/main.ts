/**
 * `npm run sim:fleet -- [--clients n[,n]] [--follows n] [--handshake ms] [--outage seconds] [--users] [--seed n] [--verbose]`
 * simulates the restart of all members under a fleet of each size, and prints the figures and the broken invariants.
 * `--planted id` first undoes a fix, as `test/tools/planted/fleet.ts` describes.
 */
import { parseArgs } from 'node:util';
import { FLEET_BUGS } from '../../planted/fleet.ts';
import { plantWhileLoading } from '../../planted/loading.ts';

const { values } = parseArgs({
  options: {
    clients: { type: 'string', default: '6250,12500,25000,50000' },
    follows: { type: 'string', default: '1' },
    handshake: { type: 'string' },
    outage: { type: 'string', default: '5' },
    users: { type: 'boolean', default: false },
    seed: { type: 'string', default: '1' },
    verbose: { type: 'boolean', default: false },
    planted: { type: 'string' },
  },
});
if (values.planted !== undefined) {
  const planted = FLEET_BUGS.find(({ id }) => id === values.planted);
  if (!planted) throw new Error(`--planted: expected one of ${FLEET_BUGS.map(({ id }) => id).join(', ')}`);
  plantWhileLoading(planted);
}
const { runFleet } = await import('./run.ts');

// An outage makes millions of errors, whose stack traces would take much of the run.
Error.stackTraceLimit = 0;
for (const clients of values.clients.split(',').map(Number)) {
  const { figures, violations } = await runFleet({
    clients,
    follows: Number(values.follows),
    handshakeMs: values.handshake === undefined ? undefined : Number(values.handshake),
    outageMs: Number(values.outage) * 1000,
    hasUsers: values.users,
    seed: Number(values.seed),
    log: values.verbose ? console.error : undefined,
  });
  console.log(JSON.stringify(figures));
  if (violations.length === 0) continue;
  console.log(`broken: ${violations.join(', ')}`);
  process.exitCode = 1;
}
