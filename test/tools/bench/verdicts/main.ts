/**
 * `node test/tools/bench/verdicts/main.ts [--quick]`
 *
 * Counts the rollbacks of simulated canaries and trials. The results depend only on the seeds, and take about an hour.
 */
import { parseArgs } from 'node:util';
import { KINDS, type Kind } from '../../sim/verdicts/kinds.ts';
import { formatTable } from '../page.ts';

/** Nobody may tune a rule on these seeds. */
const FIRST_SEED = 5_000_001;
const FIRST_HARMLESS_SEED = 6_000_001;

/** Each row has a kind, its number of seeds, and how many of those the two judges of 1.0.0-rc.3 have rolled back, if that was measured. */
const ROWS: readonly (readonly [kind: string, seeds: number, before?: number])[] = [
  ['trial, noisy: harmless', 10_000],
  ['canary: equal', 10_000],
  ['canary: repair', 300, 0],
  ['canary: defect', 2000, 1974],
  ['canary: slow bodies or other answers', 500, 494],
  ['canary: worse than a broken version', 500, 500],
  ['canary: traded defect', 200, 200],
  ['visitors: defect', 200, 194],
  ...(
    [
      ['all calls fail', 498, 480],
      ['a third of the calls fail', 473, 384],
      ['one operation fails', 481, 435],
      ['all calls get 403', 500, 483],
      ['all calls are redirected', 497, 467],
      ['connections are refused', 498, 478],
      ['one operation hangs', 461, 342],
      ['all calls hang', 495, 399],
      ['calls take five times as long', 455, 288],
    ] as const
  ).flatMap(([defect, calm, noisy]) => [
    [`trial, calm: ${defect}`, 500, calm] as const,
    [`trial, noisy: ${defect}`, 500, noisy] as const,
  ]),
];

const { values: flags } = parseArgs({ options: { quick: { type: 'boolean' } } });
const formatShare = (count: number, seeds: number): string => `${((100 * count) / seeds).toFixed(2)} %`;

const rows = ROWS.map(([kind, all, before]) => {
  const seeds = flags.quick ? 1 : all;
  const first = kind.endsWith('harmless') ? FIRST_HARMLESS_SEED : FIRST_SEED;
  const runs = Array.from({ length: seeds }, (_, at) => (KINDS[kind] as Kind).run(first + at));
  const count = runs.filter(({ isRolledBack }) => isRolledBack).length;
  return [
    kind,
    String(seeds),
    formatShare(count, seeds),
    before === undefined ? '' : formatShare(before, all),
  ];
});
console.log(formatTable([['kind', 'seeds', 'rolled back', 'by 1.0.0-rc.3'], ...rows]));
