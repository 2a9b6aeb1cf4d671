/**
 * `node test/tools/bench/verdicts/main.ts [--quick]`
 *
 * Counts the rollbacks of simulated canaries and trials. The results depend only on the seeds, and take over an hour.
 */
import { parseArgs } from 'node:util';
import { KINDS, type Kind } from '../../sim/verdicts/kinds.ts';
import { formatTable } from '../page.ts';

/** Nobody may tune a rule on these seeds. */
const FIRST_SEED = 7_000_001;

const DEFECTS = [
  'all calls fail',
  'a third of the calls fail',
  'one operation fails',
  'all calls get 403',
  'all calls are redirected',
  'connections are refused',
  'one operation hangs',
  'all calls hang',
  'calls take five times as long',
];

const ROWS: readonly (readonly [kind: string, seeds: number])[] = [
  ['trial, noisy: harmless', 10_000],
  ['canary: equal', 10_000],
  ['canary: repair', 300],
  ['canary: defect', 2000],
  ['canary: slow bodies or other answers', 500],
  ['canary: worse than a broken version', 500],
  ['canary: traded defect', 200],
  ['visitors: defect', 500],
  ...DEFECTS.flatMap((defect) => [
    [`trial, calm: ${defect}`, 500] as const,
    [`trial, noisy: ${defect}`, 500] as const,
  ]),
];

const { values: flags } = parseArgs({ options: { quick: { type: 'boolean' } } });
const formatShare = (count: number, seeds: number): string => `${((100 * count) / seeds).toFixed(2)} %`;

const rows = ROWS.map(([kind, all]) => {
  const seeds = flags.quick ? 1 : all;
  const runs = Array.from({ length: seeds }, (_, at) => (KINDS[kind] as Kind).run(FIRST_SEED + at));
  const count = runs.filter(({ isRolledBack }) => isRolledBack).length;
  return [kind, String(seeds), formatShare(count, seeds)];
});
console.log(formatTable([['kind', 'seeds', 'rolled back'], ...rows]));
