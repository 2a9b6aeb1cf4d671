/**
 * `npm run sim:planted -- [--only id,...] [--seeds-max N] [--jobs N] [--from N]`: does the simulator see the bugs that are put
 * in on purpose? Each planted bug is switched on alone and the simulator is run over seeds until it finds something; then
 * the same seeds are run with none planted, and must be clean. Fails when a bug is missed, when another oracle finds it
 * than ought to, or when something is found where nothing is planted.
 */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { CATALOGUE } from './catalogue.ts';
import { HEADER, type Outcome, type Row, readOutcome, rowOf, table } from './outcome.ts';
import type { Planted } from './planted.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    'seeds-max': { type: 'string', default: '600' },
    jobs: { type: 'string', default: '2' },
    from: { type: 'string', default: '1' },
    /** Seconds after which a run that does not end is given up. */
    patience: { type: 'string', default: '300' },
  },
});
const seedsMax = Number(values['seeds-max']);
const from = Number(values.from);
const only = values.only?.split(',');
const unknown = only?.filter((id) => !CATALOGUE.some((planted) => planted.id === id)) ?? [];
if (unknown.length > 0) throw new Error(`no planted bug ${unknown.join(', ')}`);
const chosen = CATALOGUE.filter(({ id }) => only?.includes(id) ?? true);

const simulator = fileURLToPath(new URL('../sim/main.ts', import.meta.url));
const hooks = new URL('./hooks.ts', import.meta.url).href;

/** One process of the simulator over the seeds; with `planted` it ends at the first that fails. */
function simulate(planted: Planted | undefined): Promise<Outcome> {
  const flags = ['--from', String(from), '--seeds', String(seedsMax), '--json', '--stop-at-first'];
  const startedMs = performance.now();
  const child = spawn(
    process.execPath,
    ['--no-warnings', '--import', hooks, simulator, ...flags, ...(planted?.options ?? [])],
    { env: { ...process.env, MUSTER_PLANTED: planted?.id ?? '' }, stdio: ['ignore', 'pipe', 'pipe'] },
  );
  const text = { out: '', err: '' };
  child.stdout.on('data', (chunk: Buffer) => {
    // The last line is what counts; runs may say a lot before it.
    text.out = (text.out + chunk.toString('utf8')).slice(-TEXT_MAX);
  });
  child.stderr.on('data', (chunk: Buffer) => {
    text.err = (text.err + chunk.toString('utf8')).slice(-TEXT_MAX);
  });
  const patience = setTimeout(() => child.kill('SIGKILL'), Number(values.patience) * 1000);
  return new Promise((resolve) => {
    child.on('close', (_code, signal) => {
      clearTimeout(patience);
      const seconds = (performance.now() - startedMs) / 1000;
      resolve(readOutcome(signal === null ? text.out : '', { error: signal ?? text.err, seconds, from }));
    });
  });
}

const TEXT_MAX = 64 * 1024;

const rows = new Map<string, Row>();
const waiting = [...chosen];
async function work(): Promise<void> {
  for (let planted = waiting.shift(); planted; planted = waiting.shift()) {
    const row = rowOf(planted, await simulate(planted));
    rows.set(planted.id, row);
    console.error(table([row]));
  }
}
await Promise.all(Array.from({ length: Math.max(1, Number(values.jobs)) }, work));

const clean = await simulate(undefined);
const all = chosen.map(({ id }) => rows.get(id) as Row);
const bad = all.filter(({ verdict }) => verdict !== 'caught');
console.log(HEADER);
console.log(table(all));
console.log(`${all.length - bad.length} of ${all.length} planted bugs caught by the oracle that ought to`);
console.log(
  clean.oracle === undefined && clean.seeds > 0
    ? `none planted: ${clean.seeds} seeds, nothing found, ${clean.seconds.toFixed(1)} s`
    : `none planted: ${clean.oracle ?? 'no result'} at seed ${clean.seed}: ${clean.text}`,
);
process.exitCode = bad.length === 0 && clean.oracle === undefined && clean.seeds > 0 ? 0 : 1;
